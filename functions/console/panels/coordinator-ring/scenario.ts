/**
 * @module
 * Keeps incrementing a few keys and reading them back. Every acknowledged write must survive, whatever happens to the
 * nodes.
 */
import { computed, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { colourOf } from "../../view/colours.ts";

export type Ring = NonNullable<AnswerOf<"GET /coordinator-ring/ring">["data"]>;
export type RingScenario = ReturnType<typeof writeAndReadBack>;

export interface WrittenKey {
  readonly name: number;
  /** The node that confirmed the last write. */
  readonly leader: string | null;
  /** The leader at the time the key was last read back. */
  readonly readFrom: string | null;
  /** The longest time that a write has waited for a new leader. */
  readonly waitedMs: number;
}

/** The user's latest action on a node. */
interface NodeAction {
  readonly node: string;
  readonly what: string;
  readonly atMs: number;
  /** The ring's epoch before the action. */
  readonly epoch: number;
  /** How long a wiped node took to recover its data. */
  readonly filledAfterMs?: number;
}

const KEY_COUNT = 6;
const WRITE_INTERVAL_MS = 250;
const WRITES_PER_READ = 4;
const POLL_INTERVAL_MS = 250;
/**
 * A short deadline. The page has few request slots, and writes to leaderless keys must not block the poll that finds
 * the new leader.
 */
const DEADLINE_MS = 2_000;

export function writeAndReadBack(context: DemoContext) {
  const { kv, trace } = context;
  const ring = signal<Ring | null>(null);
  /** Why the state of the ring could not be read, if the latest attempt failed. */
  const problem = signal<string | null>(null);
  const act = signal<NodeAction | null>(null);
  /** How many confirmed writes were read back, and how many of them were missing. */
  const sums = signal({ checked: 0, lost: 0 });
  const empty = computed(() =>
    act.value?.what === "emptied" && act.value.filledAfterMs === undefined ? act.value.node : null,
  );
  const keys = Array.from({ length: KEY_COUNT }, (_, index) =>
    signal<WrittenKey>({ name: index + 1, leader: null, readFrom: null, waitedMs: 0 }),
  );

  context.every(POLL_INTERVAL_MS, async (round) => {
    const { data, error } = await kv.request("GET /coordinator-ring/ring");
    if (error?.code === "missing_scope") throw new Error(error.detail);
    if (round === 1) for (const key of keys) startIncrementLoop(context, key, { ring, sums });
    problem.value = error?.detail ?? null;
    if (data === undefined) return;
    ring.value = data;
    const last = empty.value === null ? null : act.value;
    // A node counts as refilled only after two new epochs, because a single one may only have returned leadership to a
    // repaired node.
    if (last === null || data.copying > 0 || data.epoch < last.epoch + 2) return;
    act.value = { ...last, filledAfterMs: performance.now() - last.atMs };
    trace.mark("filled", "good");
  });

  const harmed = (node: string, what: string) => {
    trace.mark(`${node} ${what}`, what === "repaired" ? "good" : "bad");
    act.value = { node, what, epoch: ring.value?.epoch ?? 0, atMs: performance.now() };
  };
  const all = computed(() => keys.map(({ value }) => value));
  return { keys: all, ring, problem, sums, act, empty, harmed };
}

interface SharedSignals {
  readonly ring: ReadonlySignal<Ring | null>;
  readonly sums: Signal<{ readonly checked: number; readonly lost: number }>;
}

/** Increments one key in a loop. Each write is conditional on the previous version, so it cannot mask a lost write. */
function startIncrementLoop(
  context: DemoContext,
  key: Signal<WrittenKey>,
  { ring, sums }: SharedSignals,
): void {
  const { kv, trace } = context;
  const request = {
    path: { key: `${context.prefix}/${key.peek().name}` },
    deadlineMs: DEADLINE_MS,
  };
  let [count, unchecked, waitedMs] = [0, 0, 0];
  let version: string | undefined;
  const write = async () => {
    const startMs = performance.now();
    const { data, response } = await kv.request("PUT /coordinator-ring/keys/{key}", {
      ...request,
      headers: version === undefined ? { "If-None-Match": "*" } : { "If-Match": `"${version}"` },
      body: String(count + 1),
    });
    waitedMs += performance.now() - startMs;
    if (data === undefined) return false;
    const [before, leader] = [key.value, response.headers.get("Kv-Node")];
    if (leader !== before.leader) {
      const longest = before.leader === null ? 0 : Math.max(before.waitedMs, waitedMs);
      key.value = { ...before, leader, waitedMs: longest };
    }
    trace.tick(`key ${before.name}`, colourOf(ring.value?.nodes.map(({ id }) => id) ?? [], leader));
    [count, unchecked, waitedMs, version] = [count + 1, unchecked + 1, 0, data.version];
    return true;
  };
  const readBack = async () => {
    const { data, error } = await kv.request("GET /coordinator-ring/keys/{key}", request);
    if (error !== undefined && error.code !== "not_found") return;
    // A failed write may still have taken effect. A read then finds a higher count, never a lower one.
    const storedCount = Number((await data?.text()) ?? 0);
    const { checked, lost } = sums.value;
    sums.value = { checked: checked + unchecked, lost: lost + Math.max(0, count - storedCount) };
    key.value = { ...key.value, readFrom: key.value.leader };
    [count, unchecked, version] = [storedCount, 0, data?.headers.get("ETag")?.split('"')[1]];
  };
  context.addCleanup("DELETE /coordinator-ring/keys/{key}", { path: request.path });
  context.every(WRITE_INTERVAL_MS, async (round) => {
    const isDue = (round + key.value.name) % WRITES_PER_READ === 0;
    if (!(await write()) || isDue || key.value.readFrom !== key.value.leader) await readBack();
  });
}
