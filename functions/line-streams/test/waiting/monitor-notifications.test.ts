import { describe, it } from "vitest";
import { parseGroup } from "../../../../shared/protocols/line-streams/group-config.ts";
import { type StreamsContext, scheduleMaintenance } from "../../context.ts";

const newGroup = () => parseGroup("1 r 5 4 latest 30000 3 1");

/** Creates a request at a given time. `told` collects the notifications that the monitor receives after responses. */
function context({ fails = false } = {}) {
  const told: [topic: string, inMs: number][] = [];
  const later: Promise<unknown>[] = [];
  const monitor = {
    async watch(topic: string, inMs: number) {
      if (fails) throw new Error("not reached");
      told.push([topic, inMs]);
    },
  };
  const at = (nowMs: number) => {
    const parts: unknown = {
      attempts: { clock: () => nowMs },
      monitor,
      afterReply: (work: (context: unknown) => Promise<unknown>) => later.push(work(parts)),
    };
    return parts as StreamsContext;
  };
  return { at, told, later };
}

describe("the monitor of a topic in use", () => {
  it("is notified at most once per half of the time until its next round", ({ expect }) => {
    const { at, told } = context();
    const group = newGroup();
    for (let nowMs = 0; nowMs < 180_000; nowMs += 1_000) {
      scheduleMaintenance(at(nowMs), "a", { of: group, inMs: 90_000 });
    }
    expect(told).toEqual(Array(4).fill(["a", 90_000]));
  });

  it("is notified again if it was unreachable", async ({ expect }) => {
    const { at, later } = context({ fails: true });
    const group = newGroup();
    scheduleMaintenance(at(0), "a", { of: group, inMs: 90_000 });
    await expect(later[0]).rejects.toThrow("not reached");
    scheduleMaintenance(at(1), "a", { of: group, inMs: 90_000 });
    await expect(later[1]).rejects.toThrow("not reached");
  });
});
