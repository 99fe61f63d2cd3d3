/**
 * @module
 * The typical operations of each pattern, as a client calls them. `measure.ts` counts what they cost, and the bench times them.
 */
import { isDeepStrictEqual } from "node:util";
import type { PatternId } from "../../../shared/patterns.ts";
import {
  batchCalls,
  boardCalls,
  type Call,
  cartCalls,
  groupCalls,
  itemCalls,
  keyCalls,
  lockCalls,
  policyCalls,
  replicaRead,
  sessionCalls,
  storeKeyCalls,
  topicCalls,
  type ValueCalls,
} from "../../command-support/plain-requests.ts";

/** Sends one request, and throws if it is rejected. */
export type Send = <Data>(
  call: Call<Data>,
) => Promise<{ readonly data: Data; header(name: string): string | undefined }>;

export interface Operation {
  /** Identifies the operation's row in the benchmark results. */
  readonly id: string;
  /** The operation's row in the cost table. Operations without a name are not priced. */
  readonly name?: string;
  /** One-time setup, before the first `run`. */
  readonly prepare?: () => Promise<unknown>;
  /** Runs before each `run`, and is not measured. */
  readonly before?: () => Promise<unknown>;
  /** Performs the operation, and throws if the result is wrong. */
  readonly run: () => Promise<unknown>;
  /** The number of operations that one `run` performs. Default: 1. */
  readonly atOnce?: number;
}

const BATCH_SIZE = 100;
/**
 * The number of writes to one key before moving to the next, because continuous writes to a single key are rejected.
 */
const WRITES_PER_KEY = 50;
/** About this many writes share a row of a sorted store's log, so their price includes deleting one row. */
const WRITES_PER_LOG_ROW = 10;
const VALUE = { text: "x".repeat(240) };

/**
 * Builds each pattern's operations, in table order. Nothing is sent until they are run. `uniqueName` is an unused name for the
 * keys, boards and topics that they create.
 */
export const OPERATIONS: Readonly<
  Record<PatternId, (send: Send, uniqueName: string) => Operation[]>
> = {
  "coordinator-ring": (send) =>
    readAndWrite(send, (key) => keyCalls("coordinator-ring", key), ["ring-read", "ring-write"]),

  "quorum-consistency": (send) =>
    readAndWrite(send, (key) => keyCalls("quorum-consistency", key), [
      "quorum-read",
      "quorum-write",
    ]),

  "sharding-replica"(send, uniqueName) {
    const keys = times(20, (index) => `${uniqueName}-${index}`);
    const items = keys.map((key) => ({ key, valueBase64: btoa(VALUE.text) }));
    const mget = async () => {
      const { data } = await send(batchCalls.mget({ keys }, { read: "primary" }));
      expectResult(data.items.filter(({ status }) => status === 200).length, keys.length);
    };
    return [
      ...readAndWrite(
        send,
        (key) => ({ ...keyCalls("sharding-replica", key), get: () => replicaRead(key) }),
        ["shard-get", "shard-put"],
      ),
      { id: "shard-mget", prepare: () => send(batchCalls.mset({ items })), run: mget },
    ];
  },

  "bloom-sstable"(send, uniqueName) {
    const write = (index: number) => send(storeKeyCalls(uniqueName, `key-${index}`).put(VALUE));
    const [read, { id, run }] = readAndWrite(send, (key) => storeKeyCalls(uniqueName, key), [
      "lsm-read",
      "lsm-write",
    ]);
    let inserts = 0;
    const insertInTurn = async () => {
      for (let done = 0; done < WRITES_PER_LOG_ROW; done += 1) await write(inserts++);
    };
    return [
      read,
      { id, run },
      { id: "lsm-inserts", name: "write", run: insertInTurn, atOnce: WRITES_PER_LOG_ROW },
      // Concurrent writes share one disk flush.
      { id: "lsm-group", run: () => Promise.all(times(32, write)) },
    ];
  },

  "distributed-lock"(send, uniqueName) {
    const [cycledLock, heldLock] = [lockCalls(uniqueName, "hose"), lockCalls(uniqueName, "spade")];
    const acquire = async (lock: typeof cycledLock) => {
      const { data } = await send(lock.acquire({ owner: "ann", ttlMs: 60_000 }));
      return { lease: data.lease };
    };
    let held = { lease: "" };
    return [
      {
        id: "lock-turn",
        name: "acquire and release",
        run: async () => send(cycledLock.release(await acquire(cycledLock))),
      },
      {
        id: "lock-extend",
        name: "extend a lease",
        prepare: async () => {
          held = await acquire(heldLock);
        },
        run: () => send(heldLock.heartbeat(held)),
      },
    ];
  },

  "cache-aside"(send, uniqueName) {
    const write = () => send(itemCalls(uniqueName).put(VALUE));
    const read = async () => expectResult((await send(itemCalls(uniqueName).get())).data, VALUE);
    return [
      { id: "cache-hit", name: "read, cached", prepare: write, run: read },
      { id: "cache-miss", name: "read, not cached", before: write, run: read },
      { id: "cache-write", name: "write", run: write },
    ];
  },

  "rate-limiting"(send, key) {
    const { create, check, reserve, settle } = policyCalls(key);
    const prepare = () =>
      send(create({ algorithm: "gcra", limit: 1_000_000, windowMs: 3_600_000, onError: "closed" }));
    const reserveAndSettle = async () => {
      const { data } = await send(reserve({ key, cost: 9 }));
      await send(settle({ key, units: 3, reservation: data.reservation ?? "" }));
    };
    return [
      { id: "rate-check", name: "check", prepare, run: () => send(check({ key })) },
      { id: "rate-reserve", name: "reserve and settle", prepare, run: reserveAndSettle },
    ];
  },

  "session-store"(send, userId) {
    const data = Object.fromEntries(times(20, (field) => [`field-${field}`, `value ${field}`]));
    let [cookie, count] = ["", 0];
    const prepare = async () => {
      const { header } = await send(sessionCalls.begin({ userId, data }));
      cookie = header("set-cookie")?.split(";", 1)[0] ?? "";
    };
    const read = async () =>
      expectResult((await send({ ...sessionCalls.read(), cookie })).data.data, data);
    const put = () => send({ ...cartCalls("pen").put({ quantity: (count++ % 9) + 1 }), cookie });
    const edit = () => send({ ...sessionCalls.edit({ set: { count: count++ } }), cookie });
    return [
      { id: "session-read", name: "read", prepare, run: read },
      { id: "session-cart", name: "change the cart", prepare, run: put },
      { id: "session-patch", prepare, run: edit },
    ];
  },

  leaderboard(send, uniqueName) {
    const board = boardCalls(uniqueName);
    const scores = times(BATCH_SIZE, (score) => ({ member: `member-${score}`, score }));
    const prepare = async () => {
      await send(board.create({ order: "desc", mode: "best", tie: "earliest" }));
      await send(board.submitAll({ scores }));
    };
    let score = BATCH_SIZE;
    const top = async () => expectResult((await send(board.top())).data.entries.length, 10);
    const submit = async () =>
      expectResult((await send(board.submit({ member: "ann", score: score++ }))).data.rank, 1);
    return [
      { id: "leaderboard-top", name: "read the top 10", prepare, run: top },
      { id: "leaderboard-submit", name: "submit a score", prepare, run: submit },
    ];
  },

  "line-streams": (send, uniqueName) => [
    ...sendAndReceive(send, `${uniqueName}-one`, 1),
    ...sendAndReceive(send, `${uniqueName}-many`, BATCH_SIZE),
  ],
};

function readAndWrite(
  send: Send,
  callsForKey: (key: string) => ValueCalls,
  [readId, writeId]: [string, string],
): [Operation, Operation] {
  const key = callsForKey("color");
  let writes = 0;
  const write = () => send(callsForKey(`size-${Math.floor(writes++ / WRITES_PER_KEY)}`).put(VALUE));
  // With the `Kv-Session` header, a replica serves the read only once it has the write.
  let headers = {};
  const prepare = async () => {
    const session = (await send(key.put(VALUE))).header("kv-session");
    if (session !== undefined) headers = { "Kv-Session": session };
  };
  const read = async () => expectResult((await send({ ...key.get(), headers })).data, VALUE);
  return [
    { id: readId, name: "read", prepare, run: read },
    { id: writeId, name: "write", run: write },
  ];
}

function sendAndReceive(send: Send, name: string, atOnce: number): Operation[] {
  const [topic, group] = [topicCalls(name), groupCalls(name, "mails")];
  const message = { key: "ann", payload: 1 };
  const body = atOnce === 1 ? message : { messages: times(atOnce, () => message) };
  const prepare = async () => {
    await send(topic.create({ partitions: 1, retentionMs: 86_400_000 }));
    await send(group.create({ from: "earliest", visibilityMs: 60_000, maxDeliveries: 5 }));
  };
  const produce = () => send(topic.send(body));
  const receive = async () => {
    const { messages } = (await send(group.poll({ consumer: "bob", max: atOnce, waitMs: 0 }))).data;
    expectResult(messages.length, atOnce);
    await send(group.ack({ receipts: messages.map(({ receipt }) => receipt) }));
  };
  const [id, many] = atOnce === 1 ? ["", ""] : [`-${atOnce}`, `, ${atOnce} at once`];
  return [
    { id: `stream-produce${id}`, name: `send a message${many}`, atOnce, prepare, run: produce },
    {
      id: `stream-poll-ack${id}`,
      name: `receive and acknowledge one${many}`,
      atOnce,
      prepare,
      before: produce,
      run: receive,
    },
  ];
}

const times = <Item>(count: number, each: (index: number) => Item): Item[] =>
  Array.from({ length: count }, (_, index) => each(index));

function expectResult(actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  throw new Error(
    `A measured operation returned ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}. Fix the operation or its expected result in local/build/costs/operations.ts.`,
  );
}
