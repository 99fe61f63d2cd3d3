import { expect, it } from "vitest";
import { consumers, PermanentError } from "../../consumers/index.ts";
import { call, collectLog, createConsumedTopic, redeclare, until } from "./fixture.ts";

const logged = collectLog();

it.for(["handle", "handleAll"])(
  "`%s`, the hook and the log get one id through redrives, and `redrive` takes it",
  async (kind) => {
    const { name, topic } = createConsumedTopic();
    const handled: string[] = [];
    const buried: string[] = [];
    const handle = async ({ id }: { id: string }) => {
      handled.push(id);
      throw new PermanentError("no stock");
    };
    const onDeadLetter = ({ id }: { id: string }) => buried.push(id);
    redeclare(name);
    consumers({
      [name]: {
        g:
          kind === "handle"
            ? { handle, onDeadLetter }
            : { handleAll: (messages) => Promise.allSettled(messages.map(handle)), onDeadLetter },
      },
    });
    const { id } = await topic.send(1);
    for (const count of [1, 2]) {
      await until(() => buried.length === count);
      expect(await topic.group("g").redrive({ ids: [id] })).toEqual({ redriven: 1 });
    }
    await until(() => buried.length === 3);
    expect({ handled, buried }).toEqual({ handled: [id, id, id], buried: [id, id, id] });
    expect(new Set(logged.join().match(/(?<=message )\d[\d-]+/g))).toEqual(new Set([id]));
  },
);

it("a poll returns a redriven message's id, and a `nack` reports its next dead letter", async () => {
  const { name, topic } = createConsumedTopic();
  const { id } = await topic.send(1);
  const path = `${name}/groups/polled`;
  expect((await call("PUT", path, { body: {} })).status).toBe(201);
  for (const _round of [1, 2]) {
    const { messages } = (
      await call("POST", `${path}/poll`, { body: { consumer: "ann", max: 1, waitMs: 0 } })
    ).body;
    expect(messages).toMatchObject([{ id }]);
    const body = { receipts: [messages[0].receipt], permanent: true };
    expect((await call("POST", `${path}/nack`, { body })).body.results).toMatchObject([
      { dead: true },
    ]);
    expect(await topic.group("polled").redrive({ ids: [id] })).toEqual({ redriven: 1 });
  }
});
