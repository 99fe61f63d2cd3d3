import { Coordinator } from "../../../durable-objects/coordinator-ring/coordinator.ts";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { isLost, type RingState } from "../../../durable-objects/coordinator-ring/ring-state.ts";
import type { Sql } from "../../../durable-objects/sql.ts";
import { assert } from "../../../shared/kernel/assert.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RingMaintenance } from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import type { RingClient } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import { readRecord } from "../../../shared/protocols/coordinator-ring/read.ts";
import { modelPort } from "../../../shared/protocols/coordinator-ring/test/model-port.ts";
import { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import { type Report, RingMapCache } from "../ring-map.ts";
import { placeOf } from "./fixture.ts";

export const NODES = ["node-1", "node-2", "node-3"];
const ALARMS_MAX = 1_000;
const LOST = new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });

/** Each node's address. A node that is not listed has its first address. */
type Urls = Readonly<Record<string, string>>;

export interface Isolate {
  readonly nodes: RingMaintenance;
  readonly known: RingMapCache;
}

/** Another database with the same data. */
export function copyOf(
  { partitions, records, nodeIdentity }: NodeModel,
  clock: () => number,
): NodeModel {
  return Object.assign(
    new NodeModel(clock),
    structuredClone({ partitions, records, nodeIdentity }),
  );
}

/** A ring in memory with a clock of its own. It counts what costs money: calls to nodes, written rows, and alarms. */
export class InMemoryRing {
  nowMs = 1_700_000_000_000;
  readonly down = new Set<string>();
  /** Whether the next call to a node gets lost. */
  shouldDropCall = () => false;
  /** Whether reports of Workers do not reach the coordinator. */
  isReportLost = false;
  calls = 0;
  rows = 0;
  alarms = 0;
  /** When the object's alarm is due. */
  #alarmAtMs: number | null = null;
  #ids = 0;
  readonly #clock = () => this.nowMs;
  /** How far the clock of a node is ahead of the others. */
  readonly aheadMs = new Map<string, number>();
  readonly models = new Map(
    NODES.map((node) => [node, new NodeModel(() => this.nowMs + (this.aheadMs.get(node) ?? 0))]),
  );
  /** A node's data at addresses other than its first, by `<node> <url>`. */
  readonly elsewhere = new Map<string, NodeModel>();
  /** The nodes in `REDIS_NODES` as of the next deploy. */
  listed: readonly string[] = NODES;
  #urls: Urls = {};
  #isolate: Isolate = { nodes: this.#nodesAt({}), known: new RingMapCache() };
  readonly #sql: Sql;
  #coordinator: Coordinator;

  constructor(sql: Sql) {
    this.#sql = sql;
    this.#coordinator = this.#started();
  }

  get coordinator(): Coordinator {
    return this.#coordinator;
  }

  /** The platform removes an idle object from memory. */
  evict(): void {
    this.#coordinator = this.#started();
  }

  /** Restarts the coordinator and the Worker with these addresses. Returns the old isolate, which may keep serving. */
  deploy(urls: Urls): Isolate {
    const old = this.#isolate;
    this.#urls = urls;
    this.#isolate = { nodes: this.#nodesAt(urls), known: new RingMapCache() };
    this.evict();
    if (this.#coordinator.isRoundDue()) this.#wakeIn(0);
    return old;
  }

  #nodesAt(urls: Urls): RingMaintenance {
    return modelPort(async (node, happen) => {
      this.calls += 1;
      this.nowMs += 1;
      if (this.down.has(node) || !this.listed.includes(node) || this.shouldDropCall()) throw LOST;
      if (urls[node] === undefined) return happen(this.models.get(node) as NodeModel);
      const name = `${node} ${urls[node]}`;
      const model = this.elsewhere.get(name) ?? new NodeModel(this.#clock);
      this.elsewhere.set(name, model);
      return happen(model);
    });
  }

  /** Partitions that only an operator can reopen. */
  lost(): number {
    return new RingRows(this.#sql).partitions.filter(isLost).length;
  }

  /** What `GET /coordinator-ring/ring` returns. */
  async state(): Promise<RingState> {
    await this.probe();
    return this.#coordinator.state();
  }

  /** The operation that was started last. */
  operation() {
    return new RingRows(this.#sql).operations.last();
  }

  /** Backs up every node. The result restores that backup on the given nodes. */
  backUp(): (...nodes: readonly string[]) => void {
    const backups = new Map(
      [...this.models].map(([node, model]) => [node, copyOf(model, this.#clock)]),
    );
    return (...nodes) => {
      for (const node of nodes) this.models.set(node, backups.get(node) as NodeModel);
    };
  }

  leaderOf(key: string): string {
    return this.#coordinator.texts()[placeOf(key).partition]?.split(" ")[1] ?? "";
  }

  /** How many records all nodes have together. */
  records(): number {
    const all = [...this.models.values()].flatMap(({ records }) => [...records.values()]);
    return all.flatMap((found) => [...found.values()]).filter(({ ballot }) => ballot.epoch > 0)
      .length;
  }

  /** Whether all nodes have the same records in the partition of the key. */
  isAlike(key: string): boolean {
    const { partition } = placeOf(key);
    const digests = [...this.models.values()].map(
      (model) => model.partitionStatus([partition])[0]?.digest,
    );
    return new Set(digests).size === 1;
  }

  reset(): void {
    [this.calls, this.rows, this.alarms] = [0, 0, 0];
  }

  /** Lets time pass, with all alarms that come due. */
  async advanceTime(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    while (this.#alarmAtMs !== null && this.#alarmAtMs <= untilMs) {
      this.nowMs = Math.max(this.nowMs, this.#alarmAtMs);
      this.#alarmAtMs = null;
      this.alarms += 1;
      assert(this.alarms < ALARMS_MAX, "the coordinator rests when nothing is left to do");
      this.#wakeIn(await this.#coordinator.round());
    }
    this.nowMs = Math.max(this.nowMs, untilMs);
  }

  async get(key: string, isolate = this.#isolate): Promise<string | undefined> {
    return (await readRecord(this.#client(isolate), placeOf(key))).record.value?.valueBase64;
  }

  async put(
    key: string,
    text: string | null,
    ttlMs?: number,
    isolate = this.#isolate,
  ): Promise<void> {
    this.#ids += 1;
    const op = { id: `op${this.#ids}`, body: "", nonce: "" };
    const content = text === null ? null : { valueBase64: text, contentType: "" };
    const write = { ...placeOf(key), content, op, condition: { kind: "none" } } as const;
    await writeRecord(this.#client(isolate), ttlMs === undefined ? write : { ...write, ttlMs });
  }

  /** Writes the key only if it has this version. */
  async replace(key: string, version: string, text: string): Promise<void> {
    this.#ids += 1;
    await writeRecord(this.#client(this.#isolate), {
      ...placeOf(key),
      content: { valueBase64: text, contentType: "" },
      op: { id: `op${this.#ids}`, body: "", nonce: "" },
      condition: { kind: "version", version },
    });
  }

  #started(): Coordinator {
    const counting: Sql = {
      exec: (query, ...values) => {
        if (/^(INSERT|DELETE)/.test(query)) this.rows += 1;
        return this.#sql.exec(query, ...values);
      },
    };
    return new Coordinator({
      rows: new RingRows(counting),
      nodes: this.#isolate.nodes,
      configured: this.listed.map((id) => ({
        id,
        role: "voter" as const,
        url: this.#urls[id] ?? id,
      })),
      clock: this.#clock,
      newId: () => "id",
    });
  }

  /** Simulates an operator who views the state of the nodes, or has changed something. */
  async probe(): Promise<void> {
    await this.#coordinator.examine();
    this.schedule();
  }

  /** Sets the alarm without probing a node, as the object does after a join. */
  schedule(): void {
    this.#wakeIn(this.#coordinator.nextRoundMs());
  }

  #wakeIn(delayMs: number | null): void {
    if (delayMs === null) return;
    this.#alarmAtMs = Math.min(this.#alarmAtMs ?? Number.POSITIVE_INFINITY, this.nowMs + delayMs);
  }

  #client({ nodes, known }: Isolate): RingClient {
    const map = () => {
      this.#wakeIn(this.#coordinator.nextRoundMs());
      return { texts: this.#coordinator.texts(), down: this.#coordinator.down() };
    };
    const source = {
      map: async () => map(),
      mapLater: (take: (found: ReturnType<typeof map>) => void) => take(map()),
      report: ({ partition, node, kind, ...details }: Report) => {
        if (this.isReportLost) return;
        this.#coordinator.reported(partition, node, kind, details);
        this.#wakeIn(this.#coordinator.nextRoundMs());
      },
    };
    return {
      nodes,
      map: known.mapFor(source, this.#clock),
      attempts: {
        deadline: deadlineAfter(this.#clock, 5_000),
        clock: this.#clock,
        random: () => 0.5,
        sleep: (ms) => this.advanceTime(ms),
      },
      afterReply: () => {},
    };
  }
}
