/**
 * @module
 * A shop whose price changes constantly while clients read it: none of them may see a price that is older than the last
 * confirmed change.
 */
import { signal } from "@preact/signals";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { parseSource, READERS, type Stampede } from "./stampede.ts";

/** The deadline of a price change. No change can be confirmed while the cache is down. */
const CHANGE_DEADLINE_MS = 2_000;
const LANES = {
  cached: ["cache", "var(--c1)"],
  loaded: ["database", "var(--c2)"],
  direct: ["database", "var(--c2)"],
  failed: ["nobody", "var(--bad)"],
} as const;

export function startPriceScenario(context: DemoContext) {
  const { kv, trace } = context;
  /** The last confirmed price, or 0 before the first. */
  const price = signal(0);
  /** Whether the latest read of the changing price succeeded. */
  const isServed = signal(true);
  const fresh = new InvariantCheck();
  const stampede = signal<Stampede | null>(null);
  const [pricePath, offerPath] = [
    { id: `${context.prefix}-price` },
    { id: `${context.prefix}-offer` },
  ];
  for (const path of [pricePath, offerPath])
    context.addCleanup("DELETE /cache-aside/items/{id}", { path });
  const write = (path: typeof offerPath, price: number) =>
    kv.request("PUT /cache-aside/items/{id}", {
      path,
      body: { price },
      deadlineMs: CHANGE_DEADLINE_MS,
    });
  const read = async (path: typeof offerPath) => {
    const { data, error, response } = await kv.request("GET /cache-aside/items/{id}", { path });
    const source = parseSource(error ? null : response.headers.get("Cache-Status"));
    return { source, price: Number(asRecord(data)["price"]), isGone: error?.code === "not_found" };
  };

  context.every(2_000, async (next) => {
    // An unconfirmed change may still have taken effect. Readers then see a newer price, never an older one.
    if ((await write(pricePath, next)).error !== undefined) return;
    price.value = next;
    trace.tick("changes", "var(--ink)");
  });
  context.every(200, async () => {
    const confirmedPrice = price.value;
    if (confirmedPrice === 0) return;
    const readResult = await read(pricePath);
    const [lane, colour] = LANES[readResult.source];
    trace.tick(lane, colour);
    isServed.value = readResult.source !== "failed";
    if (isServed.value || readResult.isGone) fresh.check(readResult.price >= confirmedPrice);
  });

  /** Changes a price, which evicts it from the cache, and then sends many readers to it. */
  const sendReaders = async () => {
    const { error } = await write(offerPath, Math.random());
    // If the cache is down, the price is still stored in the database, where the readers find it.
    if (error !== undefined && error.code !== "invalidation_pending") throw new Error(error.detail);
    stampede.value = { results: [] };
    await context.runConcurrently(READERS, async () => {
      const sentMs = performance.now();
      const { source } = await read(offerPath);
      const result = { source, tookMs: performance.now() - sentMs };
      stampede.value = { results: [...(stampede.value?.results ?? []), result] };
    });
  };
  return { price, isServed, fresh, stampede, sendReaders };
}
