/**
 * @module
 * Customers of a service, each with a separate rate limit. One sends 200 requests at once, while the others send
 * occasional requests.
 */
import { signal } from "@preact/signals";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { unwrap } from "../../view/unwrap.ts";
import { type Burst, POLICY, REQUESTS, type RequestResult } from "./burst.ts";

export const CUSTOMERS = ["Ben", "Cleo", "Dan"] as const;
/** The number of other customers. They take turns, so that each stays within the limit. */
const OTHER_CUSTOMER_COUNT = 20;

export function startLimiterScenario(context: DemoContext) {
  const { kv, trace } = context;
  const path = { policy: context.prefix };
  /** The latest burst. */
  const flood = signal<Burst | null>(null);
  const floods = signal(0);
  /** Checks that customers within the limit are never rejected. */
  const others = new InvariantCheck();
  const body = { ...POLICY, onError: "closed" } as const;
  const create = () => kv.request("PUT /rate-limiting/policies/{policy}", { path, body });
  const sendCheck = async (customer: string, key: string): Promise<RequestResult> => {
    const check = { path, body: { key } };
    const { data } = await kv.request("POST /rate-limiting/policies/{policy}/check", check);
    trace.tick(customer, data ? `var(--c${data.allowed ? 1 : 2})` : "var(--soft)");
    return { atMs: performance.now(), passed: data?.allowed ?? null };
  };
  let lastPassed: boolean | null = null;
  context.addCleanup("DELETE /rate-limiting/policies/{policy}", { path });
  context.every(1_000, async (count) => {
    // Create the policy before the first request, and again if the store was wiped.
    if (lastPassed === null) await create();
    lastPassed = (await sendCheck("others", `other-${count % OTHER_CUSTOMER_COUNT}`)).passed;
    if (lastPassed !== null) others.check(lastPassed);
  });

  const nextCustomer = () => CUSTOMERS[floods.value % CUSTOMERS.length] ?? "";
  /**
   * Sends a burst, and resolves when all its requests have finished. One more request follows at the retry time that
   * the service reports.
   */
  const send = async () => {
    await unwrap(create());
    // Customer names are reused, so each burst gets a new key with a full limit.
    const [customer, key] = [nextCustomer(), `customer-${floods.value}`];
    let burst: Burst = { customer, startedAtMs: performance.now(), results: [] };
    flood.value = burst;
    const updateBurst = (change: Partial<Burst>) => {
      const isLatest = flood.value === burst;
      burst = { ...burst, ...change };
      if (isLatest) flood.value = burst;
    };
    await context.runConcurrently(REQUESTS, () =>
      sendCheck(customer, key).then((result) =>
        updateBurst({ results: [...burst.results, result] }),
      ),
    );
    floods.value += 1;
    context.run(async () => {
      const request = { path: { ...path, key } };
      const { data } = await kv.request("GET /rate-limiting/policies/{policy}/keys/{key}", request);
      if (data === undefined) return;
      updateBurst({ nextAtMs: performance.now() + data.retryAfterMs });
      await context.pause(data.retryAfterMs);
      updateBurst({ next: await sendCheck(customer, key) });
    });
  };
  return { flood, floods, others, nextCustomer, send };
}
