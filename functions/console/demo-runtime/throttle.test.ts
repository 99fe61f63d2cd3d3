import { describe, it } from "vitest";
import { createThrottle } from "./throttle.ts";

/** A clock that advances only during a sleep. */
function ownTime() {
  let nowMs = 0;
  return {
    now: () => nowMs,
    sleep: async (ms: number) => {
      nowMs += ms;
    },
  };
}

describe("createThrottle", () => {
  it("never has more requests in flight than allowed, and keeps their order", async ({
    expect,
  }) => {
    const paced = createThrottle({ inFlightMax: 2, perSecondMax: 1000 }, ownTime());
    const started: number[] = [];
    const ends: (() => void)[] = [];
    const all = [0, 1, 2, 3].map((index) =>
      paced(() => {
        started.push(index);
        return new Promise<void>((resolve) => ends.push(resolve));
      }),
    );
    const settle = () => new Promise((resolve) => setImmediate(resolve));
    await settle();
    expect(started).toEqual([0, 1]);
    ends[1]?.();
    await settle();
    expect(started).toEqual([0, 1, 2]);
    ends[0]?.();
    await settle();
    for (const end of ends) end();
    await Promise.all(all);
    expect(started).toEqual([0, 1, 2, 3]);
  });

  it("limits the requests that start per second", async ({ expect }) => {
    const time = ownTime();
    const paced = createThrottle({ inFlightMax: 1, perSecondMax: 50 }, time);
    for (let sent = 0; sent < 51; sent += 1) await paced(async () => {});
    expect(time.now()).toBeCloseTo(1000);
  });

  it("gives the slot of a failed request to the next one", async ({ expect }) => {
    const paced = createThrottle({ inFlightMax: 1, perSecondMax: 1000 }, ownTime());
    await expect(paced(() => Promise.reject(new Error("no")))).rejects.toThrow("no");
    expect(await paced(async () => "next")).toBe("next");
  });
});
