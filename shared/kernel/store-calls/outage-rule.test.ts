import { expect, it } from "vitest";
import { deadlineAfter } from "../deadline.ts";
import type { UpstreamError } from "../errors.ts";
import { seededRandom } from "../seeded-random.ts";
import { failure } from "../test/manual-clock.ts";
import { virtualTime } from "../test/virtual-time.ts";
import { TimedOut } from "../time.ts";
import { storeLink } from "./store-link.ts";

/** A number is the store's response time. */
type Behavior = "dead" | "hanging" | number;

function setUp() {
  const { clock, after, sleep, advance } = virtualTime();
  const link = storeLink({ dependency: "redis", clock });
  const sent: string[] = [];
  const newCall = (isRead = false) => ({ ...deadlineAfter(clock, 10_000), isRead });
  const request = (store: Behavior, call = newCall()) => {
    const send = (name: string) => async () => {
      sent.push(name);
      if (store === "dead") throw new Error("Network connection lost.");
      await (store === "hanging" ? new Promise(() => {}) : sleep(store));
      return "ok";
    };
    return link
      .request({
        timeoutMs: link.outage.readTimeoutMs(call) ?? 500,
        timeoutMaxMs: 2_000,
        deadlines: [call],
        after,
        send: send("request"),
        probe: send("probe"),
        toFailure: (error) =>
          failure(error instanceof TimedOut ? "timeout" : "unreachable", "unknown"),
      })
      .catch((error) => Promise.reject(link.outage.explain(error, call)))
      .catch(({ storeCode, fault }: UpstreamError) => storeCode ?? fault);
  };
  /** Makes one request, and lets `ms` pass. */
  const run = async (store: Behavior, call = newCall(), ms = 2_000) =>
    (await Promise.all([request(store, call), advance(ms)]))[0];
  const failFor = async (store: Behavior, forMs: number) => {
    for (let ms = 0; ms < forMs; ms += 500) {
      void request(store);
      await advance(500);
    }
    sent.length = 0;
  };
  return { request, run, failFor, newCall, advance, sent, outage: link.outage };
}

it("serves a new call if the store responds promptly, whatever happened before", async () => {
  const reached = new Set<string>();
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = seededRandom(seed);
    const below = (limit: number) => Math.floor(random() * limit);
    const { request, newCall, advance, outage } = setUp();
    for (let phase = below(3); phase >= 0; phase -= 1) {
      const store = (["dead", "hanging"] as const)[below(3)] ?? below(12_000);
      const gapMsMax = below(6_000);
      for (let calls = below(15); calls >= 0; calls -= 1) {
        await advance(below(gapMsMax));
        void request(store, newCall(random() < 0.5));
      }
    }
    await advance(below(2) * below(6_000));
    reached.add(`${outage.state()} ${outage.isDownFor(newCall(true))}`);
    const results = [true, false].map((isRead) => request(below(450), newCall(isRead)));
    await advance(2_000);
    expect(await Promise.all(results), `seed ${seed}`).toEqual(["ok", "ok"]);
  }
  expect([...reached]).toEqual(
    expect.arrayContaining(["dead true", "dead false", "hanging true", "hanging false"]),
  );
});

it.for([
  ["write", "dead", 500, "unreachable"],
  ["write", "dead", 4_500, "circuit_open"],
  ["write", "dead", 5_000, "STORE_DOWN"],
  ["read", "hanging", 8_500, "timeout"],
  ["read", "hanging", 9_000, "STORE_DOWN"],
  ["write", "hanging", 12_000, "timeout"],
] as const)(
  "a %s to a store that has been %s for %i ms gets %s",
  async ([kind, store, ms, result]) => {
    const { run, failFor, newCall } = setUp();
    await failFor(store, ms);
    expect(await run(store, newCall(kind === "read"))).toBe(result);
  },
);

it("lets an earlier call keep its retries, with one probe a second", async () => {
  const { run, failFor, newCall, sent } = setUp();
  const call = newCall();
  await failFor("dead", 6_000);
  for (let n = 0; n < 8; n += 1) expect(await run("dead", call, 250)).toBe("circuit_open");
  expect(sent).toEqual(["probe", "probe"]);
});

it("sends the request if its probe only times out", async () => {
  const { run, failFor } = setUp();
  await failFor("dead", 6_000);
  expect(await run(1_100)).toBe("ok");
});

it.for(["a response", "a timeout", "five quiet seconds"])(
  "forgets a dead store after %s",
  async (event) => {
    const { run, failFor, advance } = setUp();
    await failFor("dead", 6_000);
    await (event === "five quiet seconds"
      ? advance(4_500)
      : run(event === "a timeout" ? "hanging" : 1));
    expect(await run("dead")).toBe("unreachable");
  },
);
