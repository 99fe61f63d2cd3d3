/**
 * @module
 * Writes a few keys continuously, reads them back, and checks which version each node has, whatever happens to the
 * nodes meanwhile.
 */
import { signal } from "@preact/signals";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { colourOf } from "../../view/colours.ts";

export interface ReplicaState {
  readonly key: string;
  readonly node: string;
  /** The value that the node has, if known. */
  readonly value: number | undefined;
  readonly isCurrent: boolean;
  /** As the service reports it. A `recovering` node has lost its data, and does not vote until it has it back. */
  readonly state: "ok" | "behind" | "unreachable" | "recovering";
}

export const KEYS = ["key 1", "key 2", "key 3", "key 4"];
const VERSIONS_MAX = 2_000;

export class Quorum {
  readonly nodes = signal<readonly string[]>([]);
  readonly copies = signal<readonly ReplicaState[]>([]);
  /** The number of keys that the nodes have yet to catch up on, or null if that is unknown. */
  readonly missed = signal<number | null>(null);
  /** The node that the user's latest fault has emptied, if it was that kind of fault. */
  readonly emptied = signal<string | null>(null);
  readonly writes = signal(0);
  /** Checks that a read returns at least the value that was acknowledged before it began. */
  readonly kept = new InvariantCheck();
  /** Checks that no write is rejected while two nodes are up. */
  readonly served = new InvariantCheck();
  /**
   * The count and the slowest latency of the writes since a node was last broken or repaired. `beforeMs` is the slowest
   * latency before that.
   */
  readonly recent = signal({ writes: 0, slowestMs: 0, beforeMs: null as number | null });
  readonly #context: DemoContext;
  /** The last acknowledged value of each key. */
  readonly #acknowledgedValues = new Map<string, number>();
  /** The value that was written with each version. */
  readonly #valuesByVersion = new Map<string | null, number>();

  constructor(context: DemoContext) {
    this.#context = context;
    for (const key of KEYS) {
      context.addCleanup("DELETE /quorum-consistency/keys/{key}", this.#requestFor(key));
      context.every(250, (value) => this.#write(key, value));
      context.every(1_000, () => this.#read(key));
    }
    context.every(300, async () => {
      for (const key of KEYS) await this.#pollReplicas(key);
      const nodes = this.nodes.value;
      for (const node of nodes)
        context.trace.bar(node, this.hasAll(node) ? colourOf(nodes, node) : null);
      const { data } = await context.kv.request("GET /quorum-consistency/hints");
      this.missed.value = data?.nodes.reduce((sum, { pending }) => sum + pending, 0) ?? null;
    });
  }

  /** Restarts the write statistics. Call it before a node is broken or repaired. */
  resetMeasurement(): void {
    this.recent.value = { writes: 0, slowestMs: 0, beforeMs: this.recent.value.slowestMs };
  }

  /** Returns the fault that the user has injected into a node or, failing that, what the service has noticed. */
  harmOf(node: string): string | undefined {
    const noticed = this.#isIn("unreachable", node) ? "unreachable" : undefined;
    return this.#context.faults?.broken.value?.get(node) ?? noticed;
  }

  hasAll(node: string): boolean {
    const current = this.copies.value.filter((copy) => copy.node === node && copy.isCurrent);
    return current.length === KEYS.length && this.harmOf(node) === undefined;
  }

  isFilling(node: string): boolean {
    return this.#isIn("recovering", node);
  }

  #isIn(state: ReplicaState["state"], node: string): boolean {
    return this.copies.value.some((copy) => copy.node === node && copy.state === state);
  }

  #hasMajority(): boolean {
    return this.nodes.value.filter((node) => this.harmOf(node) || this.isFilling(node)).length < 2;
  }

  #requestFor(key: string) {
    return { path: { key: `${this.#context.prefix}/${key.at(-1)}` } };
  }

  async #write(key: string, value: number): Promise<void> {
    const { kv, trace } = this.#context;
    const [startMs, hadMajority] = [performance.now(), this.#hasMajority()];
    const write = { ...this.#requestFor(key), body: String(value) };
    const { data, error } = await kv.request("PUT /quorum-consistency/keys/{key}", write);
    if (error?.status !== 0 && hadMajority && this.#hasMajority()) this.served.check(!error);
    if (data === undefined) return;
    this.#acknowledgedValues.set(key, value);
    this.#valuesByVersion.set(data.version, value);
    const [oldest = null] = this.#valuesByVersion.keys();
    if (this.#valuesByVersion.size > VERSIONS_MAX) this.#valuesByVersion.delete(oldest);
    trace.tick(key, "var(--ink)");
    this.writes.value += 1;
    const recent = this.recent.value;
    const slowestMs = Math.max(recent.slowestMs, performance.now() - startMs);
    this.recent.value = { ...recent, writes: recent.writes + 1, slowestMs };
  }

  async #read(key: string): Promise<void> {
    const { kv } = this.#context;
    const acknowledgedValue = this.#acknowledgedValues.get(key);
    if (acknowledgedValue === undefined) return;
    const { data, error } = await kv.request(
      "GET /quorum-consistency/keys/{key}",
      this.#requestFor(key),
    );
    if (!error || error.code === "not_found")
      this.kept.check(Number(await data?.text()) >= acknowledgedValue);
  }

  async #pollReplicas(key: string): Promise<void> {
    const { kv } = this.#context;
    const acknowledgedValue = this.#acknowledgedValues.get(key);
    const { data } = await kv.request(
      "GET /quorum-consistency/keys/{key}/replicas",
      this.#requestFor(key),
    );
    if (data === undefined || acknowledgedValue === undefined) return;
    const before = this.copies.value;
    const copies = data.replicas.map(({ node, version, state }): ReplicaState => {
      const value = this.#valuesByVersion.get(version);
      const last = before.find((copy) => copy.key === key && copy.node === node)?.value;
      // A write is acknowledged when two nodes have it. The third one gets it a moment later.
      const isNearlyCurrent =
        state === "behind" && value !== undefined && value >= acknowledgedValue - 1;
      const isCurrent = version !== null && (state === "ok" || isNearlyCurrent);
      const shown = state === "recovering" ? value : (value ?? last);
      return { key, node, value: shown, isCurrent, state };
    });
    this.nodes.value = copies.map(({ node }) => node);
    this.copies.value = [...before.filter((copy) => copy.key !== key), ...copies];
  }
}
