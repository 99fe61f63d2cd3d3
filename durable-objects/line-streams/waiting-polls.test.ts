import { describe, it } from "vitest";
import { WAITERS_MAX, type WakeAction } from "../../shared/protocols/waiting/monitor.ts";
import { FETCH_MS_MAX, WaitingPolls } from "./waiting-polls.ts";
import { CONCURRENT_FETCHES_MAX } from "./wakeup-throttle.ts";

/** A `WaitingPolls` with a manually advanced clock. */
function stage() {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly work: () => void }>();
  const room = new WaitingPolls({
    clock: () => nowMs,
    after(ms, work) {
      const timer = { atMs: nowMs + ms, work };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    },
  });
  const answers = new Map<string, WakeAction>();
  return {
    room,
    answers,
    timers,
    /** Waits as `id` and records the result. */
    wait(group: string, id: string, { waitMs = 10_000, dueInMs = null as number | null } = {}) {
      answers.delete(id);
      void room.next(group, id, waitMs, dueInMs).then((wake) => answers.set(id, wake));
    },
    async pass(ms: number) {
      const endMs = nowMs + ms;
      for (;;) {
        const [next] = [...timers]
          .filter(({ atMs }) => atMs <= endMs)
          .sort((a, b) => a.atMs - b.atMs);
        if (next === undefined) break;
        nowMs = next.atMs;
        timers.delete(next);
        next.work();
      }
      nowMs = endMs;
      await settled();
    },
  };
}

const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

describe("a waiter", () => {
  it("that is dismissed during its fetch ends, and passes on its wake-up", async ({ expect }) => {
    const { room, wait, answers } = stage();
    room.register("g", "a", "ann");
    room.dismiss("g", "ann");
    room.wakeOne("g");
    room.register("g", "b", "bob");
    for (const id of ["a", "b"]) wait("g", id);
    await settled();
    expect([...answers]).toEqual([["a", "dismissed"]]);
    room.done("g", "a", false);
    await settled();
    expect(answers.get("b")).toBe("look");
  });

  it("is woken without the other waiters of its group", async ({ expect }) => {
    const { room, wait, answers } = stage();
    for (const id of ["a", "b"]) room.register("g", id);
    room.register("other", "c");
    for (const id of ["a", "b"]) wait("g", id);
    wait("other", "c");
    room.wakeOne("g");
    await settled();
    expect([...answers]).toEqual([["a", "look"]]);
    room.wakeOneOfEach();
    await settled();
    expect([...answers]).toEqual([
      ["a", "look"],
      ["b", "look"],
      ["c", "look"],
    ]);
  });

  it("fetches again instead of waiting when a message arrived during its fetch", async ({
    expect,
  }) => {
    const { room, wait, answers } = stage();
    room.register("g", "a");
    room.wakeOne("g");
    wait("g", "a");
    await settled();
    expect(answers.get("a")).toBe("look");
    wait("g", "a");
    await settled();
    expect(answers.has("a")).toBe(false);
  });

  it("ends after its wait, and is unknown if it has not registered", async ({ expect }) => {
    const { room, wait, answers, pass } = stage();
    room.register("g", "a");
    wait("g", "a", { waitMs: 1_000 });
    await pass(999);
    expect(answers.size).toBe(0);
    await pass(1);
    expect(answers.get("a")).toBe("over");
    wait("g", "stranger");
    await settled();
    expect(answers.get("stranger")).toBe("unknown");
  });

  it("is woken at the earliest time at which a message is due", async ({ expect }) => {
    const { room, wait, answers, pass } = stage();
    for (const id of ["a", "b"]) room.register("g", id);
    wait("g", "a", { dueInMs: 500 });
    wait("g", "b", { dueInMs: 300 });
    await pass(299);
    expect(answers.size).toBe(0);
    await pass(1);
    expect([...answers]).toEqual([["a", "look"]]);
  });

  it("wakes another waiter when it leaves with the message that was due", async ({ expect }) => {
    const { room, wait, answers, pass } = stage();
    for (const id of ["a", "b"]) room.register("g", id);
    wait("g", "a", { dueInMs: 300 });
    wait("g", "b");
    await pass(300);
    expect([...answers]).toEqual([["a", "look"]]);
    room.done("g", "a", false);
    await settled();
    expect(answers.get("b")).toBe("look");
  });
});

describe("a second fetch", () => {
  it("is passed on by a waiter that leaves before it, or that found more than it could take", async ({
    expect,
  }) => {
    for (const leave of ["owing", "full"]) {
      const { room, wait, answers } = stage();
      for (const id of ["a", "b"]) room.register("g", id);
      room.wakeOne("g");
      wait("g", "b");
      if (leave === "owing") room.wakeOne("g");
      await settled();
      const before = answers.size;
      room.done("g", "a", leave === "full");
      await settled();
      expect([before, answers.get("b")], leave).toEqual([leave === "owing" ? 1 : 0, "look"]);
    }
  });

  it("is not passed on by a waiter that leaves with all messages", async ({ expect }) => {
    const { room, wait, answers } = stage();
    for (const id of ["a", "b"]) room.register("g", id);
    wait("g", "b");
    room.done("g", "a", false);
    await settled();
    expect(answers.size).toBe(0);
  });

  it("is passed on when the waiter never returns", async ({ expect }) => {
    const { room, wait, answers, pass } = stage();
    for (const id of ["a", "b"]) room.register("g", id);
    for (const id of ["a", "b"]) wait("g", id, { waitMs: 60_000 });
    room.wakeOne("g");
    await pass(FETCH_MS_MAX - 1);
    expect([...answers]).toEqual([["a", "look"]]);
    await pass(1);
    expect(answers.get("b")).toBe("look");
    wait("g", "a");
    await settled();
    expect(answers.get("a")).toBe("unknown");
  });
});

describe("many waiters", () => {
  /** `count` waiters of one group, all waiting. */
  function crowd(count: number) {
    const scene = stage();
    const ids = Array.from({ length: count }, (_, index) => `w${index}`);
    for (const id of ids) {
      scene.room.register("hot", id, "", true);
      scene.wait("hot", id);
    }
    return { ...scene, ids };
  }

  const causes: Record<string, (scene: ReturnType<typeof crowd>) => void> = {
    "a write": ({ room }) => room.wakeAll("hot"),
    "an expiry": ({ room, ids }) => {
      for (const id of ids) room.expired("hot", id);
    },
  };
  it.for(Object.entries(causes))(
    "all fetch after %s, in order, and never more than 32 at once",
    async ([, cause], { expect }) => {
      const scene = crowd(WAITERS_MAX);
      const { room, answers, ids, timers } = scene;
      cause(scene);
      for (const [finished, id] of ids.entries()) {
        await settled();
        expect(answers.size).toBe(Math.min(WAITERS_MAX, finished + 32));
        // A further write must not let any waiter jump the queue.
        room.wakeAll("hot");
        room.done("hot", id, false);
      }
      expect([...answers]).toEqual(ids.map((id) => [id, "look"]));
      expect(timers.size).toBe(0);
    },
  );

  it("make a new waiter queue, but not behind the waiters of another key", async ({ expect }) => {
    const { room, wait, answers } = crowd(100);
    room.wakeAll("hot");
    expect(room.register("hot", "again", "", true)).toBe("queued");
    expect(room.register("cold", "other", "", true)).toBe("queued");
    expect(room.register("cold", "of an older Worker", "")).toBe("registered");
    room.done("cold", "of an older Worker", false);
    wait("hot", "again");
    wait("cold", "other");
    room.wakeAll("hot");
    room.done("hot", "w0", false);
    room.done("hot", "w1", false);
    await settled();
    expect([...answers.keys()].slice(CONCURRENT_FETCHES_MAX)).toEqual(["w32", "other"]);
  });

  it("do not miss a change when their wait ends in the queue", async ({ expect }) => {
    const { room, answers } = crowd(100);
    room.wakeAll("hot");
    room.endWait("hot", "w99");
    await settled();
    expect(answers.get("w99")).toBe("look");
  });

  it("are not held up by waiters that never return", async ({ expect }) => {
    const { room, answers, pass } = crowd(100);
    room.wakeAll("hot");
    await pass(FETCH_MS_MAX);
    expect(answers.size).toBe(2 * CONCURRENT_FETCHES_MAX);
  });

  it("are woken one at a time by a message", async ({ expect }) => {
    const { room, answers } = crowd(WAITERS_MAX);
    room.wakeOneOfEach();
    await settled();
    expect(answers.size).toBe(1);
  });

  it("are not woken by a backlog while 32 of their group are fetching, and no wake-up is lost", async ({
    expect,
  }) => {
    const { room, answers } = crowd(100);
    for (let batch = 0; batch < 33; batch += 1) room.wakeOneOfEach();
    await settled();
    expect(answers.size).toBe(32);
    room.done("hot", "w0", false);
    await settled();
    expect(answers.size).toBe(33);
  });
});

describe("the set of waiters", () => {
  it("has a maximum size, and keeps no timer for a waiter that has left", async ({ expect }) => {
    const { room, timers } = stage();
    for (let i = 0; i < WAITERS_MAX; i += 1) {
      expect(room.register(`g${i % 3}`, `w${i}`)).toBe("registered");
    }
    expect(room.register("g0", "more")).toBe("too_many_waiters");
    room.due("g0", 5_000);
    for (let i = 0; i < WAITERS_MAX; i += 1) room.done(`g${i % 3}`, `w${i}`, false);
    expect([room.size, timers.size]).toEqual([0, 0]);
    expect(room.register("g0", "more")).toBe("registered");
  });
});
