/**
 * @module
 * Every public method of the library, with a valid call of it. The types fail to compile if a method or an option is
 * missing, and `slips.worker.test.ts` compares both with what exists at run time. `slips-types.test.ts` compiles the calls.
 */

import type { ComputedDefinition } from "../../../shared/client/patterns/rate-limiting/methods.ts";
import { MINUTE_KEY_PREFIX } from "../../../shared/kernel/idempotency.ts";
import type {
  BatchIncrement,
  BatchKey,
  BatchMessage,
  BatchPut,
  Group,
  GroupDefinition,
  HeldLock,
  Kv,
  Leaderboard,
  LeaderboardDefinition,
  OutgoingMessage,
  RateLimit,
  Score,
  Sessions,
  Store,
  Topic,
  TopicDefinition,
} from "../index.ts";

/** An argument, an option or a field, with a valid value. */
export type Part =
  | { readonly kind: Kind; readonly valid: unknown }
  | { readonly kind: "options" | "record"; readonly fields: Fields; readonly required?: object }
  | { readonly kind: "list"; readonly item: Part; readonly mayBeUndefined?: true };

/** A `guard` must not be undefined, and a `setting` may be. A `result` is a function that returns a value. */
type Kind = "key" | "guard" | "setting" | "value" | "result" | "callback" | "other";

type Fields = Readonly<Record<string, Part>>;

/** The names of the fields, except those that a type declares only to reject them. */
type Usable<Of> = {
  [Name in keyof Of]-?: [Required<Of>[Name]] extends [never] ? never : Name;
}[keyof Of];

const part = (kind: Kind) => (valid: unknown) => ({ kind, valid });
const [guard, setting, other] = [part("guard"), part("setting"), part("other")];
const list = (item: Part): Part => ({ kind: "list", item });
const optionalList = (item: Part): Part => ({ kind: "list", item, mayBeUndefined: true });
const record = <Of>(fields: Record<Usable<Of>, Part>): Part => ({ kind: "record", fields });
const options = <Given extends Fields>(fields: Given) => ({ kind: "options" as const, fields });

const key = part("key")("a");
const value = part("value")({ a: 1 });
const result = part("result")(() => 1);
const callback = part("callback")(() => 1);
const ms = setting(1_000);
const amount = guard(1);

const CALL = { deadlineMs: setting(30_000), signal: setting(new AbortController().signal) };
const ONCE = { ...CALL, idempotencyKey: key };
const PAGE = { ...CALL, cursor: setting("a") };
const LIST = { ...PAGE, prefix: key, limit: setting(1) };
const SEARCH = { ...PAGE, key, limit: setting(1) };
const HELD = { held: guard({ proof: "main/a/1" }) };
const VERSION = { ifUnchanged: guard({ version: "1" }), ifVersion: guard("1") };
const CONDITIONS = { ...VERSION, ifAbsent: guard(true) };
const INCREMENT = { by: amount, min: amount, max: amount, ttlMs: ms };
const MESSAGE = { key, delayMs: ms, deliverAt: guard(new Date()) };
const RANKING = { ...CALL, window: setting("daily"), period: setting("current") };
const call = options(CALL);

const POLICY = { algorithm: "gcra", limit: 5, windowMs: 60_000 } as const;
const revision = setting(1);

/** A definition. `required` is the valid one that each field is tried with. */
const definition = <Of>(required: object, fields: Record<Usable<Of>, Part>): Part => ({
  kind: "options",
  fields,
  required,
});

const boardDefinition = definition<LeaderboardDefinition>(
  { mode: "set" },
  {
    mode: other("set"),
    order: setting("asc"),
    tie: setting("latest"),
    windows: setting(["daily"]),
    rankMode: setting("ordinal"),
    dense: setting(true),
    timeZone: setting("UTC"),
    revision,
  },
);
const topicDefinition = definition<TopicDefinition>(
  {},
  { retentionMs: ms, maxLength: setting(1), partitions: setting(1), revision },
);
const groupDefinition = definition<GroupDefinition>(
  {},
  {
    from: setting("earliest"),
    visibilityMs: ms,
    maxDeliveries: setting(1),
    ordered: setting(true),
    revision,
  },
);
const policyDefinition = definition<ComputedDefinition>(POLICY, {
  algorithm: other("gcra"),
  limit: other(1),
  windowMs: other(1_000),
  period: other("day"),
  burst: setting(1),
  timeZone: setting("UTC"),
  onError: setting("open"),
  revision,
});

/** The options of a method, which are its last parameter. */
type OptionsOf<Method> = Method extends (...given: infer Given) => unknown
  ? Required<Given> extends [...unknown[], infer Last]
    ? NonNullable<Last>
    : never
  : never;

type Row<Method> = readonly [
  ...Part[],
  { readonly kind: "options"; readonly fields: Record<Usable<OptionsOf<Method>>, Part> },
];

/** @template Plain the methods without options */
type Rows<Api, Plain extends keyof Api = never> = {
  readonly [Name in keyof Api]: Name extends Plain ? readonly Part[] : Row<Api[Name]>;
};

/** The key of a single write comes from an earlier error. */
const RETRY = { ...CALL, idempotencyKey: { ...key, valid: `${MINUTE_KEY_PREFIX}a` } };

const valueRows = <Read extends Fields>(read: Read) =>
  ({
    get: [key, options({ ...CALL, ...read })],
    getMany: [list(key), options({ ...CALL, ...read })],
    entry: [key, options({ ...CALL, ...read })],
    list: [options({ ...LIST, ...read })],
    set: [key, value, options({ ...RETRY, ...CONDITIONS, ...HELD, ttlMs: ms })],
    update: [key, result, options({ ...RETRY, ...HELD, ttlMs: ms, keepTtl: setting(true) })],
    delete: [key, options({ ...RETRY, ...VERSION, ...HELD })],
  }) as const;

const watch = [
  key,
  callback,
  options({ signal: CALL.signal, onError: setting(() => {}) }),
] as const;
const replicated: Rows<Kv["ring"], "typed"> = { ...valueRows({}), watch, typed: [] };
const shards: Rows<Kv["shards"], "typed"> = {
  ...valueRows({ read: setting("replica") }),
  watch,
  typed: [],
};

const items: Rows<Kv["items"], "typed" | "update"> = {
  ...valueRows({}),
  set: [key, value, options({ ...RETRY, ...CONDITIONS })],
  update: [key, result, options(RETRY)],
  delete: [key, options({ ...RETRY, ...VERSION })],
  typed: [],
};

const put = record<BatchPut>({ key, value, ttlMs: ms, timer: setting(null), ...CONDITIONS });
const guardedKey = record<BatchKey>({ key, ...CONDITIONS });

const store: Rows<Store, "destroy"> = {
  ...valueRows({}),
  set: [key, value, options({ ...RETRY, ...CONDITIONS, ...HELD, ttlMs: ms, timer: setting(null) })],
  list: [options({ ...LIST, start: key, end: key, reverse: setting(true) })],
  increment: [key, options({ ...ONCE, ...HELD, ...INCREMENT })],
  batch: [
    list(record({ put, delete: guardedKey })),
    options({
      ...ONCE,
      ...HELD,
      checks: list(guardedKey),
      increments: optionalList(record<BatchIncrement>({ key, ...INCREMENT })),
      send: optionalList(record<BatchMessage>({ topic: key, payload: value, ...MESSAGE })),
    }),
  ],
  transaction: [callback, options({ ...CALL, ...HELD })],
  clear: [options({ ...PAGE, prefix: key, maxPages: amount })],
  destroy: [options({ ...CALL, dropMessages: setting(true) })],
};

const board: Rows<Leaderboard, "destroy"> = {
  submit: [key, other(1), options({ ...ONCE, at: setting(new Date()), metadata: value })],
  submitAll: [
    list(record<Score>({ member: key, score: other(1), metadata: value })),
    options({ ...ONCE, at: setting(new Date()) }),
  ],
  top: [options({ ...PAGE, ...RANKING, limit: setting(1) })],
  rank: [key, options(RANKING)],
  around: [key, options({ ...RANKING, radius: setting(1) })],
  among: [list(key), options(RANKING)],
  remove: [key, call],
  setMetadata: [key, value, call],
  destroy: [call],
};

const topic: Rows<Topic, "group" | "destroy"> = {
  send: [value, options({ ...ONCE, ...MESSAGE })],
  sendAll: [list(record<OutgoingMessage>({ payload: value, ...MESSAGE })), options(ONCE)],
  cancel: [key, call],
  stats: [call],
  group: [key, groupDefinition],
  delayed: [options(SEARCH)],
  retained: [options({ ...SEARCH, since: guard(new Date()) })],
  deliverNow: [other({ id: "a", deliverAt: 1 }), call],
  destroy: [call],
};

const group: Rows<Group, "destroy"> = {
  consume: [
    callback,
    options({
      signal: CALL.signal,
      parallel: setting(1),
      consumer: setting("a"),
      retryMs: ms,
      timeoutMs: ms,
      onError: setting(() => {}),
    }),
  ],
  deadLetters: [options({ ...PAGE, limit: setting(1) })],
  redrive: [options({ ...CALL, ids: guard(["a"]) })],
  discard: [options({ ...CALL, ids: guard(["a"]), all: setting(true) })],
  waiting: [options(SEARCH)],
  inFlight: [options(SEARCH)],
  retryNow: [other({ id: "a", deliveries: 1, nextAttemptAt: 1 }), call],
  pause: [options(ONCE)],
  resume: [options(ONCE)],
  destroy: [call],
};

const limit: Rows<RateLimit> = {
  check: [key, options({ ...CALL, cost: amount, timeoutMs: ms })],
  reserve: [key, other(1), options({ ...CALL, ttlMs: ms, timeoutMs: ms })],
  settle: [key, other(1), options({ ...ONCE, reservation: key })],
  usage: [key, call],
  limited: [options(PAGE)],
  reset: [key, call],
};

const byHash = options({ ...CALL, by: guard("hash") });
const sessions: Rows<Sessions> = { list: [byHash], end: [key, byHash], endAll: [byHash] };

const LOCK = {
  signal: CALL.signal,
  waitMs: ms,
  ttlMs: ms,
  maxHoldMs: ms,
  holders: setting(1),
  holdUntilBodyEnds: setting(true),
  space: key,
};

export const NESTED_LOCK: Row<HeldLock["lock"]> = [key, callback, options(LOCK)];

type Keyspace = "ring" | "quorum" | "shards" | "items";
type WithoutOptions = "store" | "leaderboard" | "topic" | "sessions" | "forget" | "request";

const root: Rows<Omit<Kv, Keyspace>, WithoutOptions> = {
  store: [key],
  stores: [options(LIST)],
  cached: [
    key,
    result,
    options({ ...CALL, ttlMs: ms, maxStaleMs: ms, staleWhileRevalidateMs: ms }),
  ],
  forget: [list(key)],
  lock: [key, callback, options({ ...LOCK, owner: setting("a") })],
  leaderboard: [key, boardDefinition],
  leaderboards: [options(LIST)],
  topic: [key, topicDefinition],
  topics: [options(LIST)],
  limiter: [other({ ...POLICY, name: "a" }), options({ timeoutMs: ms })],
  rateLimit: [key, policyDefinition, options({ timeoutMs: ms })],
  sessions: [key],
  sessionUsers: [options(PAGE)],
  request: [other("GET /bloom-sstable/stores"), other({})],
};

/** Each object that has methods: how to get it, and its rows. */
export const HANDLES: Readonly<
  Record<string, readonly [open: (kv: Kv) => object, rows: Record<string, readonly Part[]>]>
> = {
  kv: [({ ring, quorum, shards, items, ...methods }) => methods, root],
  ring: [(kv) => kv.ring, replicated],
  quorum: [(kv) => kv.quorum, replicated],
  shards: [(kv) => kv.shards, shards],
  items: [(kv) => kv.items, items],
  store: [(kv) => kv.store("a"), store],
  board: [(kv) => kv.leaderboard("a"), board],
  topic: [(kv) => kv.topic("a"), topic],
  group: [(kv) => kv.topic("a").group("a"), group],
  limiter: [(kv) => kv.limiter({ ...POLICY, name: "a", onError: "open" }), limit],
  rateLimit: [(kv) => kv.rateLimit("a"), limit],
  sessions: [(kv) => kv.sessions("a"), sessions],
};

/** The fields that a record cannot do without. The others are tried one at a time, because some exclude each other. */
const REQUIRED = ["key", "value", "topic", "payload", "member", "score"];

export function valid(part: Part): unknown {
  if ("valid" in part) return part.valid;
  if (part.kind === "list") return [valid(part.item)];
  if (part.kind === "options") return part.required ?? {};
  const fields = Object.entries(part.fields);
  const required = fields.filter(([name]) => REQUIRED.includes(name));
  const chosen = required.length > 0 ? required : fields.slice(0, 1);
  return Object.fromEntries(chosen.map(([name, field]) => [name, valid(field)]));
}

/** What a field is tried with. */
export function baseOf(part: Extract<Part, { fields: object }>): object {
  // An operation has either `put` or `delete`, and a cursor of `clear` needs its prefix.
  if ("put" in part.fields) return {};
  return "maxPages" in part.fields ? { prefix: "" } : Object(valid(part));
}
