import { describe, it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { CallOutcome } from "./http-mapping.ts";
import { KeyPool } from "./key-pool.ts";
import { KEY_WORKLOADS, LiveKey } from "./live-key.ts";

const done: CallOutcome = { kind: "answered", answer: { kind: "done", version: "v" } };
const unknown: CallOutcome = { kind: "unknown", code: "x", isSettled: true };

function ticking() {
  let now = 0;
  const clock = () => {
    now += 1;
    return now;
  };
  return { clock, lateMs: 0 };
}

describe("a key in use", () => {
  it("records every call that may have had an effect, and when its outcome became final", ({
    expect,
  }) => {
    const key = new LiveKey("k", "busy", ticking());
    key.begin("a", { kind: "write", value: "1" })(done);
    key.begin("a", { kind: "write", value: "2" })(unknown);
    key.begin("a", { kind: "write", value: "3" })({ kind: "not applied", code: "x" });
    key.begin("a", { kind: "read" })(unknown);
    const { operations, denied, settledAt } = key.history();
    expect(operations.map(({ call }) => call)).toEqual([
      { kind: "write", value: "1" },
      { kind: "write", value: "2" },
    ]);
    expect([...settledAt.keys()]).toEqual(["2"]);
    expect([...denied.keys()]).toEqual(["3"]);
  });

  it("is exhausted after a number of calls, or after a few unknown outcomes", ({ expect }) => {
    const { callsMax, unknownMax } = KEY_WORKLOADS.busy;
    for (const [meaning, calls] of [
      [done, callsMax],
      [unknown, unknownMax],
    ] as const) {
      const key = new LiveKey("k", "busy", ticking());
      for (let call = 1; call < calls; call += 1) {
        key.begin("a", { kind: "delete" })(meaning);
      }
      expect(key.isUsedUp).toBe(false);
      key.begin("a", { kind: "delete" })(meaning);
      expect(key.isUsedUp).toBe(true);
    }
  });

  it("gets conditions that hold and conditions that do not", ({ expect }) => {
    const key = new LiveKey("k", "busy", ticking());
    const random = seededRandom(1);
    key.begin("a", { kind: "write", value: "1" })(done);
    const drawn = Array.from({ length: 500 }, () => JSON.stringify(key.draw(random, "2")));
    for (const call of [
      { kind: "read" },
      { kind: "write", value: "2" },
      { kind: "write", value: "2", only: { kind: "version", version: "v" } },
      { kind: "write", value: "2", only: { kind: "absent" } },
      { kind: "write", value: "2", only: { kind: "present" } },
      { kind: "delete", only: { kind: "version", version: "v" } },
    ]) {
      expect(drawn).toContain(JSON.stringify(call));
    }
  });
});

describe("the key pool", () => {
  it("replaces an exhausted key, and releases it once its last call has ended", ({ expect }) => {
    const pool = new KeyPool({ keyPrefix: "p", ...ticking() });
    const random = seededRandom(1);
    let key = pool.pick(random);
    while (key.use !== "busy") key = pool.pick(random);
    const first = key.begin("a", { kind: "read" });
    const second = key.begin("b", { kind: "read" });
    for (let call = 2; call < KEY_WORKLOADS.busy.callsMax; call += 1) {
      expect(pool.hasDone(key)).toBe(false);
      key.begin("c", { kind: "delete" })(done);
    }
    first(done);
    expect(pool.hasDone(key)).toBe(false);
    second(done);
    expect([pool.hasDone(key), pool.hasDone(key)]).toEqual([true, false]);
    expect(pool.close()).not.toContain(key);
  });
});
