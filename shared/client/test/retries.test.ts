import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { SEEDS_MAX } from "../../../local/testing/bug-detection-rate.ts";
import { seededRandom } from "../../kernel/seeded-random.ts";
import { call } from "../call/call.ts";
import type { Route } from "../call/routes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const KEYED: Route = "POST /leaderboard/boards/{board}/scores";
const UNKEYED: Route = "DELETE /leaderboard/boards/{board}/members/{member}";
const PATH = { board: "arena", member: "ann" };
/** Longer than any attempt waits. */
const LATE_MS_MAX = 15_000;

/** A service behind a bad network. It applies a write once per idempotency key, and every time if there is no key. */
function simulated(random: () => number) {
  const known = new Map<string, () => Response>();
  let effects = 0;
  const handle = (init: RequestInit): Response => {
    const key = new Headers(init.headers).get("Idempotency-Key");
    const first = key === null ? undefined : known.get(key);
    if (first !== undefined) return first();
    if (random() < 0.2) return problem(409, "not_applied");
    if (random() < 0.2) return problem(503, "not_applied");
    effects += 1;
    const answer = random() < 0.1 ? () => problem(503, "applied") : () => Response.json({});
    if (key !== null) known.set(key, answer);
    return random() < 0.1 ? problem(503, "unknown") : answer();
  };
  const fetch = (_: string, init: RequestInit) =>
    new Promise<Response>((resolve, reject) => {
      const fate = random();
      const lose = () => reject(new TypeError("fetch failed"));
      if (fate < 0.1) return lose();
      if (fate < 0.2) return;
      const arrive = () => {
        const answer = handle(init);
        if (fate < 0.4) lose();
        else if (fate < 0.45) resolve(new Response("<h1>Bad gateway</h1>", { status: 502 }));
        else if (fate > 0.5) resolve(answer);
      };
      // By then the caller may have given up, or may see a broken connection immediately.
      if (fate > 0.9) lose();
      setTimeout(arrive, random() < 0.7 ? 5 : random() * LATE_MS_MAX);
    });
  return { fetch, effects: () => effects };
}

function problem(status: number, outcome: string): Response {
  const retryable = status === 503;
  return Response.json({ code: "c", detail: "d", status, retryable, outcome }, { status });
}

async function outcomeOf(seed: number, route: Route) {
  const random = seededRandom(seed);
  const { fetch, effects } = simulated(random);
  const service = { url: "http://x", key: "k", deadlineMs: 10_000, fetch, random, clock: Date.now };
  const startedMs = Date.now();
  let tookMs = 0;
  const called = call(service, route, { path: PATH }).finally(() => {
    tookMs = Date.now() - startedMs;
  });
  await vi.runAllTimersAsync();
  const { error } = await called;
  return { outcome: error === undefined ? "applied" : error.outcome, effects: effects(), tookMs };
}

const TRUE_EFFECTS = { applied: [1], not_applied: [0], unknown: [0, 1] };

describe("a write through a bad network", () => {
  for (const route of [KEYED, UNKEYED]) {
    it(`takes effect at most once, and reports a correct outcome: ${route}`, async ({ expect }) => {
      const seen = new Set<string>();
      for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
        const { outcome = "none", effects, tookMs } = await outcomeOf(seed, route);
        const possible: readonly number[] = TRUE_EFFECTS[outcome as keyof typeof TRUE_EFFECTS];
        expect(possible, `seed ${seed}, ${outcome}`).toContain(effects);
        expect(tookMs, `seed ${seed}`).toBeLessThanOrEqual(10_000);
        seen.add(outcome);
      }
      expect([...seen].sort()).toEqual(["applied", "not_applied", "unknown"]);
    });
  }
});
