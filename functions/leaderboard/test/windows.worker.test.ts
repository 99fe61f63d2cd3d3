import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls } from "./http-calls.ts";

const { call, newBoard } = createHttpCalls(exports.default, inject("apiKey"));

describe("boards with windows", () => {
  it("report when the day, the week and the month end, so that a game can count down", async ({
    expect,
  }) => {
    const board = await newBoard({ windows: ["daily", "weekly", "monthly"] });
    await call("POST", `${board}/scores`, { body: { member: "ann", score: 1 } });
    const endOf = async (window: string) =>
      (await call("GET", `${board}/top?window=${window}`)).body.endsAt;
    const endsAt = {
      daily: await endOf("daily"),
      weekly: await endOf("weekly"),
      monthly: await endOf("monthly"),
    };
    const utc = (at: number) => new Date(at).toISOString();
    const now = Date.now();
    const midnight = /T00:00:00\.000Z$/;
    expect([utc(endsAt.daily), utc(endsAt.weekly)]).toEqual([
      expect.stringMatching(midnight),
      expect.stringMatching(midnight),
    ]);
    expect(utc(endsAt.monthly)).toMatch(/-01T00:00:00\.000Z$/);
    expect(new Date(endsAt.weekly).getUTCDay()).toBe(1);
    expect(endsAt.daily - now).toBeGreaterThan(-1_000);
    expect(endsAt.daily - now).toBeLessThanOrEqual(86_400_000);
    for (const window of ["daily", "weekly", "monthly"] as const) {
      for (const read of ["top", "range", "members/ann", "members/ann/around"]) {
        const reply = await call("GET", `${board}/${read}?window=${window}`);
        expect(reply.body.endsAt, `${read} ${window}`).toBe(endsAt[window]);
      }
    }
    const before = await call("GET", `${board}/top?window=daily&period=previous`);
    expect(before.body.endsAt).toBe(endsAt.daily - 86_400_000);
    expect((await call("GET", `${board}/top`)).body).not.toHaveProperty("endsAt");
  });

  it("accept `at` for a whole batch, but not in its entries or in a restore", async ({
    expect,
  }) => {
    const board = await newBoard({ windows: ["daily"] });
    const [score, at] = [{ member: "ann", score: 1 }, Date.now()];
    const statuses = [];
    for (const route of ["scores/batch", "restore"]) {
      for (const body of [{ scores: [score], at }, { scores: [{ ...score, at }] }])
        statuses.push((await call("POST", `${board}/${route}`, { body })).status);
    }
    expect(statuses).toEqual([200, 400, 400, 400]);
  });
});
