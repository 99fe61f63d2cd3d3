import { describe, it } from "vitest";
import { failure } from "../../shared/kernel/test/manual-clock.ts";
import { virtualTime } from "../../shared/kernel/test/virtual-time.ts";
import type { Step, StepResult } from "./lock-node.ts";
import { BatchScheduler, NodeBatcher } from "./node-batcher.ts";

const DONE: StepResult = { isDone: true, leftMs: null, highest: 0 };
const NODES = ["n1", "n2", "n3"];

/** Three nodes whose replies the test controls. */
function threeNodes() {
  const sent: string[] = [];
  const replies: (() => void)[] = [];
  const timers = new Set<() => void>();
  const gate = new BatchScheduler((_, work) => {
    timers.add(work);
    return { cancel: () => timers.delete(work) };
  });
  const queues = NODES.map((id) => {
    const send = (steps: readonly Step[]) =>
      new Promise<readonly StepResult[]>((resolve) => {
        sent.push(`${id}: ${steps.map(({ lock }) => lock).join(" ")}`);
        replies.push(() => resolve(steps.map(() => DONE)));
      });
    return new NodeBatcher(id, () => 0, send, gate);
  });
  const runStep = (lock: string, verb: Step["verb"] = "acquire") => {
    const step: Step = { verb, lock, fence: 1, value: "", ttlMs: 1 };
    for (const queue of queues) void queue.runStep(step);
  };
  const runUntilIdle = () => new Promise((resolve) => setImmediate(resolve));
  const sentAfter = async (action: () => void) => {
    action();
    await runUntilIdle();
    return sent.splice(0);
  };
  const expire = () => {
    for (const work of [...timers]) work();
  };
  return { runStep, answers: replies, sentAfter, expire, timers };
}

const toAll = (locks: string) => NODES.map((id) => `${id}: ${locks}`);

describe("steps for three nodes", () => {
  it("are sent to all nodes simultaneously, and steps that arrive meanwhile are batched", async ({
    expect,
  }) => {
    const { runStep, answers: replies, sentAfter, timers } = threeNodes();
    expect(await sentAfter(() => runStep("a"))).toEqual(toAll("a"));
    const runMore = () => {
      runStep("b");
      runStep("c");
    };
    expect(await sentAfter(runMore)).toEqual([]);
    const [first, second, third] = replies;
    expect(await sentAfter(() => first?.())).toEqual([]);
    expect(await sentAfter(() => second?.())).toEqual([]);
    expect(await sentAfter(() => third?.())).toEqual(toAll("b c"));
    expect(timers.size).toBe(0);
  });

  it("do not wait long for an unresponsive node", async ({ expect }) => {
    const { runStep, sentAfter, expire } = threeNodes();
    await sentAfter(() => runStep("a"));
    expect(await sentAfter(() => runStep("b"))).toEqual([]);
    expect(await sentAfter(expire)).toEqual(toAll("b"));
  });

  it("wait for other steps if they only remove a lock", async ({ expect }) => {
    const { runStep, sentAfter } = threeNodes();
    expect(await sentAfter(() => runStep("a", "release"))).toEqual([]);
    expect(await sentAfter(() => runStep("b"))).toEqual(toAll("a b"));
  });
});

it.for([
  ["responds", 700, "sent"],
  ["responds", 3_000, "timeout"],
  ["fails", 10, "sent"],
  ["fails", 300, "timeout"],
] as const)(
  "a step that waits for a connection, if its node %s after %i ms: %s",
  async ([behavior, ms, expected], { expect }) => {
    const { clock, sleep, advance } = virtualTime();
    const node = new NodeBatcher("n1", clock, async ([step]) => {
      await sleep(ms);
      if (behavior === "fails" && step?.lock !== "c") throw failure("unreachable", "unknown");
      return [DONE];
    });
    const [, , queued] = ["a", "b", "c"].map((lock) =>
      node.runStep({ verb: "extend", lock, fence: 1, value: "", ttlMs: 1 }).then(
        () => "sent",
        ({ fault }) => fault,
      ),
    );
    await advance(2 * ms);
    expect(await queued).toBe(expected);
  },
);
