/**
 * @module
 * A whole ring for tests: the real coordinator, protocol and scripts, with all nodes in one real Redis. A test stops and
 * empties nodes between its steps, so no race depends on time.
 */
import { Coordinator } from "../../../durable-objects/coordinator-ring/coordinator.ts";
import type { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { type KeyRange, listKeys } from "../../../shared/protocols/coordinator-ring/list.ts";
import { partitionOf } from "../../../shared/protocols/coordinator-ring/partition.ts";
import type { RingClient } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import { readRecord } from "../../../shared/protocols/coordinator-ring/read.ts";
import { readRecords } from "../../../shared/protocols/coordinator-ring/read-many.ts";
import { nodeKeys } from "../../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { redisMaintenance } from "../../../shared/protocols/coordinator-ring/redis/redis-maintenance.ts";
import { redisNodes } from "../../../shared/protocols/coordinator-ring/redis/redis-nodes.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import type { Precondition, RecordWrite } from "../../../shared/protocols/records/write-types.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { type MapSource, RingMapCache } from "../ring-map.ts";

export const NODES = ["node-1", "node-2", "node-3", "node-4"] as const;

/** The coordinator must be idle after this many rounds. */
const ROUNDS_MAX = 400;

const clock = () => Date.now();

export class RingFixture {
  readonly keysOf;
  readonly down = new Set<string>();
  /** How far the coordinator's clock is ahead of the nodes'. */
  aheadMs = 0;
  readonly #redis: RedisPort;
  readonly #newRows: () => RingRows;
  #rows: RingRows;
  #coordinator: Coordinator;
  #ids = 0;

  constructor(redis: RedisPort, newRows: () => RingRows) {
    this.#redis = redis;
    this.#newRows = newRows;
    this.keysOf = nodeKeys(`test-${crypto.randomUUID()}`);
    this.#rows = newRows();
    this.#coordinator = this.#newCoordinator();
  }

  get coordinator(): Coordinator {
    return this.#coordinator;
  }

  get rows(): RingRows {
    return this.#rows;
  }

  /** The object loses its storage. */
  forgetRows(): void {
    this.#rows = this.#newRows();
    this.#coordinator = this.#newCoordinator();
  }

  /** Runs rounds of the coordinator until nothing is left to do. The first round probes all nodes. */
  async settle(): Promise<void> {
    for (const { current } of this.#rows.partitions.slice(0, 1)) {
      this.#coordinator.reported(0, current.leader, "silent");
    }
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const delayMs = await this.#coordinator.round();
      if (this.#rows.metadata.phase === "ready" && (delayMs === null || delayMs >= 1_000)) return;
      if (delayMs !== null && delayMs > 0) await sleep(1);
    }
    throw new Error(`the coordinator still has work after ${ROUNDS_MAX} rounds`);
  }

  /** An isolate of the Worker, with its own cached map. */
  worker(): RingWorker {
    return new RingWorker({
      redisOf: (node) => this.#portOf(node),
      keysOf: this.keysOf,
      coordinator: () => this.#coordinator,
      newId: () => `op${++this.#ids}`,
    });
  }

  #newCoordinator(): Coordinator {
    return new Coordinator({
      rows: this.#rows,
      nodes: redisMaintenance({ keysOf: this.keysOf, redisOf: (node) => this.#portOf(node) }),
      configured: NODES.map((id) => ({ id, role: id === "node-4" ? "spare" : "voter", url: "" })),
      clock: () => clock() + this.aheadMs,
      newId: () => crypto.randomUUID(),
    });
  }

  #portOf(node: string): RedisPort {
    const guard = () => {
      if (!this.down.has(node)) return;
      throw new UpstreamError({
        dependency: "redis",
        fault: "unreachable",
        outcome: "not_applied",
      });
    };
    return {
      command: async (args) => {
        guard();
        return await this.#redis.command(args);
      },
      script: async (script, keys, args) => {
        guard();
        return await this.#redis.script(script, keys, args);
      },
    };
  }
}

interface WorkerParts {
  readonly redisOf: (node: string) => RedisPort;
  readonly keysOf: ReturnType<typeof nodeKeys>;
  readonly coordinator: () => Coordinator;
  readonly newId: () => string;
}

const TENANT = "t";

export class RingWorker {
  readonly #parts: WorkerParts;
  readonly #known = new RingMapCache();
  /** The last request's calls to the nodes. */
  traffic = storeTraffic(clock);

  constructor(parts: WorkerParts) {
    this.#parts = parts;
  }

  async get(key: string) {
    const at = placeOf(key);
    return (await readRecord(this.#client(), at)).record.value;
  }

  /** The values in the order of the keys: null for a key that does not exist, undefined for one that cannot be read. */
  async getAll(keys: readonly string[], bytesMax = Number.MAX_SAFE_INTEGER) {
    const places = keys.map(placeOf);
    const found = await readRecords(this.#client(), places, bytesMax);
    return places.map((at) => {
      const record = found.get(at);
      if (record === undefined || record instanceof UpstreamError) return undefined;
      return record.isLeftOut ? "left out" : (record.value?.valueBase64 ?? null);
    });
  }

  async list(range: Omit<KeyRange, "tenant">) {
    const { places, isLast } = await listKeys(this.#client(), { tenant: TENANT, ...range });
    return { keys: places.map(({ key }) => key.key), isLast };
  }

  async put(key: string, text: string | null, condition: Precondition = { kind: "none" }) {
    const op = { id: this.#parts.newId(), body: "", nonce: "" };
    const content = text === null ? null : { valueBase64: text, contentType: "" };
    return await this.send({ key, content, op, condition });
  }

  async send({ key, ...write }: RecordWrite, deadlineMs?: number) {
    return (await writeRecord(this.#client(deadlineMs), { ...placeOf(key), ...write })).written;
  }

  /** Lets a test change the calls to the nodes. */
  wrap: (nodes: RingClient["nodes"]) => RingClient["nodes"] = (nodes) => nodes;

  /** Lets a test delay or fail the fetches of the map that a request waits for. */
  beforeMap = async (): Promise<void> => {};

  /** Lets a test give the requests another clock. */
  attempts = (deadlineMs: number): Attempts => ({
    deadline: deadlineAfter(clock, deadlineMs),
    clock,
    random: Math.random,
    sleep,
  });

  #client(deadlineMs = 10_000): RingClient {
    const { redisOf, keysOf, coordinator } = this.#parts;
    const traffic = storeTraffic(clock);
    this.traffic = traffic;
    const counted = (node: string): RedisPort => {
      const port = redisOf(node);
      return {
        command: (args) => traffic.run("redis", () => port.command(args)),
        script: (script, keys, args) => traffic.run("redis", () => port.script(script, keys, args)),
      };
    };
    const map = () => ({ texts: coordinator().texts(), down: coordinator().down() });
    const source: MapSource = {
      map: () => this.beforeMap().then(map),
      mapLater: (take) => take(map()),
      report: () => {},
    };
    return {
      nodes: this.wrap(redisNodes({ keysOf, redisOf: counted })),
      map: this.#known.mapFor(source, clock),
      attempts: this.attempts(deadlineMs),
      afterReply: () => {},
    };
  }
}

export function placeOf(key: string) {
  const place = { tenant: TENANT, key };
  return { partition: partitionOf(place), key: place };
}
