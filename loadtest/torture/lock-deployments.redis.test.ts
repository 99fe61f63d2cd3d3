import { describe, inject, it, onTestFinished } from "vitest";
import { API_KEY, startDeployments } from "../../local/testing/processes/lock-deployments.ts";
import { runLockTraffic } from "./clients/lock-traffic.ts";
import { Tally } from "./run-totals.ts";

/** The number of locks to grant between two faults. */
const GRANTS = 15;

describe("a run against locks", () => {
  it("passes with and without Redis, while the Durable Objects are killed and Redis is added and removed", {
    timeout: 240_000,
  }, async ({ expect }) => {
    const { urls, kill, deploy, stop } = await startDeployments(inject("redis"));
    const [over, ended] = [new AbortController(), new AbortController()];
    onTestFinished(() => {
      over.abort();
      ended.abort();
      return stop();
    });
    const clock = () => performance.now();
    const tally = new Tally(clock());
    const services = urls.map((url) => ({ url, apiKey: API_KEY, space: "s" }));
    const signals = { stop: over.signal, giveUp: ended.signal };
    const traffic = runLockTraffic({ services, clients: 6, seed: 1, clock, tally, ...signals });
    const grants = () => tally.calls.get("acquire done") ?? 0;
    const goOn = (before = grants()) =>
      expect.poll(grants, { timeout: 60_000 }).toBeGreaterThan(before + GRANTS);
    const faults = [
      kill,
      () => deploy({ hasRedis: true }),
      kill,
      () => deploy({ hasRedis: false }),
    ];
    for (const fault of faults) {
      await goOn();
      await fault();
    }
    await goOn();
    over.abort();
    await traffic;
    expect(tally.breaches).toEqual([]);
    expect(tally.calls.get("acquire no answer")).toBeGreaterThan(0);
  });
});
