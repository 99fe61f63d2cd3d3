import { describe, it } from "vitest";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../kernel/seeded-random.ts";
import type { Precondition } from "../../records/write-types.ts";
import type { KeyedRecord, RingRecord } from "../node-interface.ts";
import { nodeKeys } from "../redis/node-keys.ts";
import { redisMaintenance } from "../redis/redis-maintenance.ts";
import { range, readAll } from "./batch-model.ts";
import { NodeModel } from "./node-model.ts";

const redis = useDirectRedis();

const NODE = "n1";
/** Both counters start ahead of the clocks, which would otherwise make them differ. */
const COUNTER_START = 90_000_000_000_000;
const CONTENT = { valueBase64: "dg==", contentType: "a/b" };
/** Each partition has its own keys. */
const keysOf = (partition: number) =>
  ["x", "y/ü", " z"].map((key) => ({ tenant: `t${partition}`, key }));

/** The clocks of Redis and of the model differ a little. */
function withoutNow(reply: unknown): unknown {
  return JSON.parse(JSON.stringify(reply), (name, value: unknown) => {
    if (name === "expiresInMs") return Number(value) > 0 ? "later" : "over";
    if (name === "ops") return String(value).replace(/,expires,\d+;/, ",expires,then;");
    return ["atMs", "endsAtMs", "storeNowMs"].includes(name) && Number(value) > 1e12
      ? "now"
      : value;
  });
}

function rolls(seed: number) {
  const random = seededRandom(seed);
  const upTo = (max: number) => Math.floor(random() * (max + 1));
  const pick = <Item>(...items: readonly Item[]) => items[upTo(items.length - 1)] as Item;
  return { upTo, pick };
}

/** A node in Redis and its model. Both get the same calls. */
class Pair {
  readonly seen = new Map<string, number>();
  readonly #real;
  readonly #keys;
  readonly #model = new NodeModel(() => Date.now());
  readonly #seededRandom;
  #epoch = 1;
  #versions: string[] = ["none"];
  #turn = 0;

  constructor(seed: number) {
    this.#seededRandom = rolls(seed);
    const instance = `test-${seed}-${Date.now()}`;
    this.#keys = nodeKeys(instance)(NODE);
    this.#real = redisMaintenance({ keysOf: nodeKeys(instance), redisOf: () => redis });
  }

  #record(): RingRecord {
    const { upTo, pick } = this.#seededRandom;
    const version = `given-${++this.#turn}`;
    const value = pick(null, { version, valueBase64: "eA==", contentType: "text/x" });
    const epoch = Math.max(1, this.#epoch - pick(0, 0, 0, 1, 2));
    const counter = COUNTER_START + 1 + upTo(20);
    const counters = [counter, counter - 2, pick(0, 0, counter - 4)];
    const lineage = pick(undefined, { epoch, counters }, { epoch, counters });
    const ops = pick("", "", "jobs/a,,,9007199254740991,fenced,9;");
    return { ballot: { epoch, counter }, lineage, value, ops, atMs: 5 };
  }

  /** Makes one random call to both. Returns [call, real reply, model's reply]. */
  async request(): Promise<readonly [string, unknown, unknown]> {
    const { upTo, pick } = this.#seededRandom;
    this.#turn += 1;
    if (upTo(12) === 0) this.#epoch += 1;
    const epoch = Math.max(1, this.#epoch + pick(0, 0, 0, 0, -1, 1));
    const partition = pick(0, 0, 0, 9);
    const expiresAtMs = Date.now() + pick(60_000, 60_000, 60_000, -60_000);
    const minEpoch = pick(0, 0, 0, epoch - 1, epoch);
    const at = { partition, epoch, minEpoch };
    const keys = keysOf(partition);
    const key = pick(...keys);
    const some = (count: number) =>
      keys.slice(0, count).map((key): KeyedRecord => ({ key, record: this.#record() }));
    const configuration = {
      epoch,
      leader: pick("a", "a", "b"),
      minEpochs: { [NODE]: minEpoch },
      holders: ["a", "b"],
      members: ["a", "b", "c"],
    };
    const partitions = [{ partition, configuration }];
    const version = pick(...this.#versions.slice(-4));
    const opNumber = Math.max(1, this.#turn - pick(0, 0, 0, 4));
    const write = {
      ...at,
      key,
      expiresAtMs,
      op: {
        id: `op${opNumber}`,
        body: opNumber % 2 === 0 ? "" : "body",
        nonce: pick("a", "b"),
      },
      condition: pick<Precondition>(
        { kind: "none" },
        { kind: "exists" },
        { kind: "absent" },
        { kind: "version", version },
      ),
      ...pick(
        { content: null },
        { content: CONTENT },
        { content: CONTENT, ttlMs: 60_000 },
        { content: CONTENT, ttlMs: -60_000 },
        { content: null, ttlMs: 60_000 },
      ),
    };
    const [real, model] = [this.#real, this.#model];
    const records = { ...at, expiresAtMs, records: some(1 + upTo(2)) };
    const read = { ...at, keys, withValues: pick(true, false) };
    const list = { ...at, after: pick("", "t0 x"), limit: 1 + upTo(3) };
    const reads = [read, { ...read, partition: 9, keys: keysOf(9) }, { ...read, epoch: 99 }];
    const bytesMax = pick(0, 4, 100);
    const names = {
      partitions: [at, { partition: 9 - partition, epoch: 99 }],
      fromFirst: pick("[t", `(t${partition} x`),
      from: "[t",
      to: pick("(u", "(t9 x"),
      limit: 1 + upTo(4),
    };
    const request = pick(
      ...Array(6).fill(async () => {
        const reply = await real.write(NODE, write);
        if (reply.kind === "applied" && reply.record.value !== null) {
          this.#versions.push(reply.record.value.version);
        }
        return ["write", reply, model.write(write)] as const;
      }),
      ...Array(4).fill(
        async () => ["accept", await real.accept(NODE, records), model.accept(records)] as const,
      ),
      async () => ["settle", await real.settle(NODE, records), model.settle(records)] as const,
      async () => ["read", await real.read(NODE, read), model.read(read)] as const,
      async () => ["range", await real.range(NODE, names), range(model, names)] as const,
      async () =>
        [
          "readAll",
          await real.readAll(NODE, reads, bytesMax),
          readAll(model, reads, bytesMax),
        ] as const,
      async () =>
        [
          "promise",
          await real.promise(NODE, { partitions }),
          model.promise(NODE, { partitions }),
        ] as const,
      async () =>
        [
          "partitionStatus",
          await real.partitionStatus(NODE, [0, 9]),
          model.partitionStatus([0, 9]),
        ] as const,
      async () => ["list", await real.list(NODE, list), model.list(list)] as const,
      async () =>
        ["complete", (await real.complete(NODE, [at]))[0], model.complete([at])[0]] as const,
      async () => {
        const found = model.read({ partition, epoch: 99, keys, withValues: false });
        const given = found.kind === "read" ? found.records : [];
        const same = given.map((record, at) => ({ key: keys[at] as (typeof keys)[0], record }));
        const request = { ...at, expiresAtMs, records: same };
        return ["collect", await real.collect(NODE, request), model.collect(request)] as const;
      },
      async () => {
        const { identity } = await real.identify(NODE, `nonce${this.#turn}`);
        model.nodeIdentity ??= identity;
        const other = { ...identity, createdAt: identity.createdAt - pick(0, 0, 0, 1) };
        const request = { partitions, identity: other, expiresAtMs };
        const replies = [await real.admit(NODE, request), model.admit(request)] as const;
        const admitted = model.partitions.get(partition);
        if (admitted?.counter === 0) {
          admitted.counter = COUNTER_START;
          await redis.command(["HSET", this.#keys.partition(partition), "counter", COUNTER_START]);
        }
        return ["admit", ...replies] as const;
      },
      async () => {
        const request = { partition, key, ballot: { epoch, counter: COUNTER_START + upTo(8) } };
        await real.trim(NODE, request);
        model.trim(request);
        return ["trim", {}, {}] as const;
      },
      async () => {
        const request = { ...at, epoch: epoch - pick(0, 1, 1, 1) };
        return ["forget", await real.forget(NODE, request), model.forget(request)] as const;
      },
    );
    return await request();
  }

  /** The model's marks that Redis lacks. Redis may have more, which are outdated. */
  async missingMarks() {
    const { marks, unmarked } = await this.#real.marks(NODE, 0, null);
    const names = marks.map(({ key, isDeleted }) => `${key.key} ${isDeleted}`);
    const missing = this.#model
      .marks(0)
      .marks.filter(({ key, isDeleted }) => !names.includes(`${key.key} ${isDeleted}`));
    return unmarked === null ? missing : [unmarked];
  }

  async state() {
    const read = { partition: 0, epoch: 1_000, keys: keysOf(0), withValues: true };
    const list = { partition: 0, epoch: 1_000, after: "", limit: 10 };
    return [
      [await this.#real.read(NODE, read), await this.#real.list(NODE, list)],
      [this.#model.read(read), this.#model.list(list)],
    ] as const;
  }
}

describe("the model of a node", () => {
  it("replies and stores the same as a node in Redis, for random calls", async ({ expect }) => {
    const kinds = new Map<string, number>();
    const compare = async (seed: number) => {
      const pair = new Pair(seed);
      for (let turn = 0; turn < 150; turn += 1) {
        const [what, real, model] = await pair.request();
        expect(withoutNow(real), `${what}, seed ${seed}, turn ${turn}`).toEqual(withoutNow(model));
        const kind = (real as { readonly kind?: string }).kind ?? "";
        kinds.set(`${what} ${kind}`, (kinds.get(`${what} ${kind}`) ?? 0) + 1);
        const [ours, theirs] = await pair.state();
        expect(withoutNow(ours), `after ${what}, seed ${seed}, turn ${turn}`).toEqual(
          withoutNow(theirs),
        );
        if (what !== "forget") expect(await pair.missingMarks(), `after ${what}`).toEqual([]);
      }
    };
    await Promise.all(Array.from({ length: 20 }, (_, at) => compare(at + 1)));
    const often = [...kinds].filter(([, times]) => times >= 10).map(([kind]) => kind);
    expect(often).toEqual(
      expect.arrayContaining([
        ...["absent", "stale", "unsettled", "applied", "decided", "expired"].map(
          (k) => `write ${k}`,
        ),
        ...["held", "stale", "forked"].map((kind) => `accept ${kind}`),
        "settle settled",
        "read read",
        "list listed",
        "complete completed",
        "collect collected",
      ]),
    );
  });
});
