/** After an edit, Vite calls `consumers()` again while the group's Durable Object stays alive. */
import { it, onTestFinished } from "vitest";
import { consumers, PermanentError } from "../../consumers/index.ts";
import { createConsumedTopic, gate, until } from "./fixture.ts";

/** Declares a handler that fails, and returns the calls of its three functions. */
function edit(name: string): string[] {
  const calls: string[] = [];
  const g = {
    handle() {
      calls.push("handle");
      throw new PermanentError("edited");
    },
    onError: () => void calls.push("onError"),
    onDeadLetter: () => calls.push("onDeadLetter"),
  };
  consumers({ [name]: { g } });
  return calls;
}

const ALL_CALLS = ["handle", "onDeadLetter", "onError"];

it("runs an edited handler and the hooks that it has gained", async ({ expect }) => {
  const { name, topic, seen, endAnnouncement, alarm } = createConsumedTopic();
  await topic.send("before");
  await until(() => seen.length === 1);
  await endAnnouncement();
  await until(async () => (await alarm()) === null);
  const calls = edit(name);
  await topic.send("after");
  await expect.poll(() => calls.toSorted()).toEqual(ALL_CALLS);
});

it("runs the edited functions while an earlier call is still running", async ({ expect }) => {
  const { pass, open } = gate();
  onTestFinished(open);
  const { name, topic, seen } = createConsumedTopic({
    handle: pass,
    parallel: 2,
    onDeadLetter() {},
  });
  await topic.send("before");
  await until(() => seen.length === 1);
  const calls = edit(name);
  await topic.send("after");
  await expect.poll(() => calls.toSorted()).toEqual(ALL_CALLS);
});

it("switches from handle to handleAll, and runs an edited handleAll", async ({ expect }) => {
  const { name, topic, seen, endAnnouncement, alarm } = createConsumedTopic();
  await topic.send("before");
  await until(() => seen.length === 1);
  await endAnnouncement();
  await until(async () => (await alarm()) === null);
  const { pass, open } = gate();
  onTestFinished(open);
  const calls: string[] = [];
  consumers({ [name]: { g: { batchSize: 1, handleAll: () => calls.push("first") && pass() } } });
  await topic.sendAll([{ payload: 1 }, { payload: 2 }]);
  await until(() => calls.length === 1);
  consumers({ [name]: { g: { batchSize: 1, handleAll: () => calls.push("edited") } } });
  open();
  await expect.poll(() => calls).toEqual(["first", "edited"]);
});
