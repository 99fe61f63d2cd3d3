/** @module A time zone such as `BST`, which `Intl` takes for Bangladesh, creates nothing, but stored ones keep working. */
import { env, waitUntil } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { toPrincipal } from "../../http/request/principal.ts";
import { createBoard } from "../../leaderboard/board-lifecycle.ts";
import { createContext as boardContext } from "../../leaderboard/http/request-context.ts";
import { createContext as policyContext } from "../../rate-limiting/http/call-context.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { putPolicy } from "../../rate-limiting/policies.ts";
import { toQuotaDefinition } from "../../rate-limiting/policy.ts";
import { depsFor } from "../../runtime/deps.ts";
import { BOARD, newName, TRANSPORTS } from "./transports.ts";

const DAILY = { ...BOARD, windows: ["daily"] } as const;
const QUOTA = { algorithm: "quota", limit: 3, period: "day", onError: "closed" } as const;
const REJECTION = /must be an IANA time zone.* would mean/;

/** Reaches the stores without the routes' check. */
const directCall = () => ({
  deps: depsFor(env, { deadlineMs: 30_000, waitUntil }),
  principal: toPrincipal({ tenant: "test", scopes: ["admin"] }),
});

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  it.for(["BST", "ist", "PST"])("%s is rejected", async (timeZone) => {
    const name = newName();
    const quota = { ...QUOTA, timeZone };
    await expect(kv.leaderboard(name, { ...DAILY, timeZone }).submit("a", 1)).rejects.toThrow(
      REJECTION,
    );
    await expect(kv.rateLimit(name, quota).check("a")).rejects.toThrow(REJECTION);
    await expect(kv.limiter({ ...quota, name }).check("a")).rejects.toThrow(REJECTION);
    expect(() => rateLimit({ policies: [{ ...quota, name }] })).toThrow(REJECTION);
    await expect(kv.leaderboard(name).top()).rejects.toMatchObject({ code: "no_such_board" });
  });

  it.for(["UTC", "CET", "Europe/London"])("%s is an IANA name", async (timeZone) => {
    expect(await kv.leaderboard(newName(), { ...DAILY, timeZone }).top()).toMatchObject({
      total: 0,
    });
  });

  it("a board that is stored with BST works, with or without its definition", async () => {
    const [name, definition] = [
      newName(),
      { ...DAILY, rankMode: "ordinal", timeZone: "BST" } as const,
    ];
    await createBoard(boardContext(directCall()), name, definition);
    await kv.leaderboard(name, definition).submit("a", 1);
    const { total, endsAt = 0 } = await kv.leaderboard(name).top({ window: "daily" });
    expect([total, new Date(endsAt).getUTCHours()]).toEqual([1, 18]);
  });

  it("a quota that is stored with BST counts, and can change its limit", async () => {
    const [name, quota] = [newName(), { ...QUOTA, timeZone: "BST" }];
    await putPolicy(policyContext(directCall()), name, toQuotaDefinition(quota), 1);
    expect(await kv.rateLimit(name, quota).check("a")).toMatchObject({ remaining: 2 });
    const raised = kv.rateLimit(name, { ...quota, limit: 5, revision: 2 });
    expect(await raised.usage("a")).toMatchObject({ limit: 5, remaining: 4 });
  });
});
