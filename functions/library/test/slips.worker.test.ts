/**
 * @module
 * Gives every method of `slips-table.ts` each slip that its arguments allow. The call must throw, and no write may
 * leave the client.
 */
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import storeDriver from "../../adapters/unstorage/index.ts";
import { registerConsumers } from "../../line-streams/consumers/registry.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { fieldJson } from "../../session-store/fields.ts";
import { session, withSession } from "../../session-store/index.ts";
import { type Kv, KvError, patterns } from "../index.ts";
import { baseOf, HANDLES, NESTED_LOCK, type Part, valid } from "./slips-table.ts";
import { newName, POLICY, TRANSPORTS } from "./transports.ts";

class Price {
  readonly #cents = 1_250;
  get cents() {
    return this.#cents;
  }
}

const BAD_KEYS = [undefined, null, false, Number.NaN, Infinity, {}, [{}], Promise.resolve("a")];
const LOST_PARTS = [
  new Map([[1, 2]]),
  new Set([1]),
  Promise.resolve(1),
  Uint8Array.of(1),
  new ArrayBuffer(1),
  Number.NaN,
  Infinity,
  new Date(Number.NaN),
  new Price(),
];
const BAD_VALUES = [() => 1, new Map(), Number.NaN, ...LOST_PARTS.map((part) => ({ a: [part] }))];
/** Behaves like a `Temporal.Instant`, which this runtime may lack. */
const TEMPORAL = {
  [Symbol.toStringTag]: "Temporal.Instant",
  valueOf() {
    throw new TypeError("Do not use valueOf");
  },
};
const NOT_OPTIONS = [60, "EX", null, [], Promise.resolve({}), new AbortController().signal];

/** Whether `undefined` is a value here: a loader may find nothing, and a score may have no metadata. */
const allowsUndefined = (name: string) => name === "cached" || name === "metadata";

/** @param name of the method or the field */
function slips(part: Part, name: string): unknown[] {
  const badValues = allowsUndefined(name) ? BAD_VALUES : [undefined, ...BAD_VALUES];
  switch (part.kind) {
    case "key":
      return BAD_KEYS;
    case "guard":
      return name === "ifUnchanged" ? [undefined] : [undefined, null];
    case "value":
      return badValues;
    case "result":
      return [undefined, {}, ...badValues.map((value) => async () => value)];
    case "callback":
      return [undefined, {}];
    case "list":
      return [
        part.mayBeUndefined ? null : undefined,
        new Set(),
        ...slips(part.item, name).map((item) => [item]),
      ];
    case "options":
    case "record": {
      const base = baseOf(part);
      const fields = Object.entries(part.fields).flatMap(([field, inner]) =>
        slips(inner, field).map((slip) => ({ ...base, [field]: slip })),
      );
      const unknown = [{ overwrite: false }, { ttl: 60 }, { xx: true }];
      return [...NOT_OPTIONS, ...unknown.map((more) => ({ ...base, ...more })), ...fields];
    }
    default:
      return [];
  }
}

/** The uses of each option that must get through. */
function variants(part: Part): unknown[] {
  if (part.kind === "key") return [part.valid];
  if (part.kind === "setting") return [part.valid, undefined];
  if (part.kind === "list")
    return [
      ...variants(part.item).map((item) => [item]),
      ...(part.mayBeUndefined ? [undefined] : []),
    ];
  if ("valid" in part) return [part.valid];
  const base = baseOf(part);
  return Object.entries(part.fields).flatMap(([field, inner]) =>
    variants(inner).map((one) => ({ ...base, [field]: one })),
  );
}

/** Returns the argument lists in which one argument is replaced. */
function callsWith(row: readonly Part[], replacements: (part: Part) => unknown[]): unknown[][] {
  return row.flatMap((part, index) =>
    replacements(part).map((one) => row.map(valid).with(index, one)),
  );
}

function slipCalls(name: string, row: readonly Part[]): unknown[][] {
  return [...callsWith(row, (part) => slips(part, name)), [...row.map(valid), "more"]];
}

/** A client whose requests go nowhere. Reads find nothing, so that `update` and `cached` get as far as their callback. */
function offlineClient() {
  const sent: string[] = [];
  const problem = (status: number, code: string) =>
    Response.json(
      { status, code, detail: "", retryable: false },
      { status, headers: { "Content-Type": "application/problem+json" } },
    );
  const kv: Kv = createClient({
    url: `http://${newName()}.test`,
    async fetch(url, { method }) {
      sent.push(`${method} ${url}`);
      if (method !== "GET") return problem(403, "missing_scope");
      if (url.includes("/loaded/")) return Response.json({ grant: "a" });
      const isKey = /\/(keys|items)\/\w+(\?|$)/.test(url) && !url.includes("/policies/");
      return isKey ? problem(404, "not_found") : problem(403, "missing_scope");
    },
  });
  return { kv, sent };
}

/** Returns what the call throws. `kv.request` returns its errors. */
async function errorOf(call: () => unknown): Promise<unknown> {
  try {
    const { error } = Object(await call());
    return error && new KvError(error);
  } catch (error) {
    return error;
  }
}

const isSlip = (error: unknown) =>
  error instanceof KvError
    ? error.status === 400 || error.code === "usage_error"
    : /must be JSON, which cannot hold/.test(`${error}`);

const describeCall = (given: unknown[]) =>
  JSON.stringify(given, (_, one) =>
    Array.isArray(one) || one?.constructor === Object ? one : String(one),
  );

describe.for(Object.entries(HANDLES))("%s", ([, [open, rows]]) => {
  it("has no method that the table lacks", () => {
    expect(Object.keys(open(offlineClient().kv)).sort()).toEqual(Object.keys(rows).sort());
  });

  describe.for(Object.entries(rows))("%s", ([name, row]) => {
    async function attempt(given: unknown[]) {
      const { kv, sent } = offlineClient();
      const error = await errorOf(() => Reflect.get(open(kv), name)(...given));
      return { error, sent };
    }

    it("throws for each slip, and sends nothing", async () => {
      for (const given of slipCalls(name, row)) {
        const { error, sent } = await attempt(given);
        expect(isSlip(error), `${describeCall(given)}: ${error}`).toBe(true);
        // A callback runs after a read, and a loader then gives up its lease.
        const isAfterRead = error instanceof TypeError && row.some(({ kind }) => kind === "result");
        const unexpected = sent.filter((line) => !isAfterRead || !/^GET |\/loaded\//.test(line));
        expect(unexpected, describeCall(given)).toEqual([]);
      }
    });

    it("takes each of its options, and a number as a key", async () => {
      const numbers = callsWith(row, ({ kind }) => (kind === "key" ? [7] : []));
      for (const given of [...callsWith(row, variants), ...numbers]) {
        const { error } = await attempt(given);
        const isAccepted = error === undefined || Object(error).code === "missing_scope";
        expect(isAccepted, `${describeCall(given)}: ${error}`).toBe(true);
      }
    });

    const last = row.at(-1);
    if (last?.kind !== "options" || name === "destroy") return;
    it("does not blame the visitor for an option that is undefined", async () => {
      const guards = Object.entries(last.fields).filter(([, { kind }]) => /key|guard/.test(kind));
      for (const [option] of guards) {
        const { error } = await attempt(row.map(valid).with(-1, { [option]: undefined }));
        expect(error).toMatchObject({ status: 500, detail: expect.stringContaining(option) });
      }
    });

    it("rejects a Temporal value with 400, and names the option", async () => {
      const times = Object.keys(last.fields).filter((one) =>
        /Ms$|^(at|deliverAt|from|since)$/.test(one),
      );
      for (const option of times) {
        const { error } = await attempt(row.map(valid).with(-1, { [option]: TEMPORAL }));
        expect(error).toMatchObject({ status: 400, detail: expect.stringContaining(option) });
      }
    });

    it("has no option that the table lacks", async () => {
      const { error } = await attempt(row.map(valid).with(-1, { unheardOf: 1 }));
      expect(error).toMatchObject({ code: "usage_error", status: 500 });
      const listed = /It takes (.*)\.$/.exec(`${error}`)?.[1]?.split(", ");
      expect(listed?.sort()).toEqual(Object.keys(last.fields).sort());
    });
  });
});

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  it("`held.lock` throws for each slip, and for an owner of its own", async () => {
    await kv.lock(newName(), async (held) => {
      for (const given of [...slipCalls("lock", NESTED_LOCK), ["a", () => 1, { owner: "b" }]]) {
        const error = await errorOf(() => Reflect.apply(held.lock, held, given));
        expect(isSlip(error), `${describeCall(given)}: ${error}`).toBe(true);
      }
    });
  });

  it("a listing with a slip also throws in `for await`", async () => {
    const listing = kv.ring.list({ prefix: undefined as never });
    await expect(listing[Symbol.asyncIterator]().next()).rejects.toThrow("got prefix: undefined");
  });

  it("`request` returns an error for a guard that is undefined, or a body that JSON would change", async () => {
    const path = { store: newName(), key: "a", id: newName(), topic: "a", group: "a" };
    const STORE = "/bloom-sstable/stores/{store}";
    const put = { key: "a", value: 1, ifVersion: undefined };
    const request = kv.request as (route: string, input: object) => Promise<{ error?: unknown }>;
    for (const [route, input, detail] of [
      [`GET ${STORE}/keys`, { query: { prefix: undefined } }, "got prefix: undefined"],
      [`GET ${STORE}/keys/{key}`, { path: { ...path, key: {} } }, "not an object"],
      [`PUT ${STORE}/keys/{key}`, { body: "1", headers: { "If-Match": undefined } }, "If-Match"],
      [`POST ${STORE}/batch`, { body: { operations: [{ put }] } }, "got ifVersion: undefined"],
      [`POST ${STORE}/keys/{key}/increment`, { idempotencyKey: undefined }, "got idempotencyKey"],
      [`POST ${STORE}/keys/{key}/increment`, { by: 5 }, "no option by"],
      ["PUT /cache-aside/items/{id}", { body: { tags: new Set() } }, "this Set at tags"],
    ] as const) {
      const { error } = await request(route, { path, ...input });
      const status = /got |no option|If-Match/.test(detail) ? 500 : 400;
      expect(error).toMatchObject({ status, detail: expect.stringContaining(detail) });
    }
    const item = { path, body: { key: undefined } };
    expect((await request("PUT /cache-aside/items/{id}", item)).error).toBeUndefined();
  });

  it("`request` returns an error for an idempotency key that would be ignored or soon forgotten", async () => {
    const name = newName();
    const path = { store: name, key: name, id: name, policy: name };
    const request = kv.request as (route: string, input: object) => Promise<{ error?: unknown }>;
    const items = [{ key: name, valueBase64: "" }];
    for (const [route, body, detail] of [
      ["PUT /bloom-sstable/stores/{store}/keys/{key}", "1", "only a minute"],
      ["DELETE /cache-aside/items/{id}", undefined, "only a minute"],
      ["POST /sharding-replica/mset", { items }, "only a minute"],
      ["POST /rate-limiting/policies/{policy}/check", { key: name }, "has no effect"],
    ] as const) {
      const { error } = await request(route, { path, body, idempotencyKey: "payment-1" });
      expect(error).toMatchObject({ code: "bad_header", detail: expect.stringContaining(detail) });
    }
    const payment = { path, idempotencyKey: "payment-1" };
    for (const _ of [1, 2])
      await request("POST /bloom-sstable/stores/{store}/keys/{key}/increment", payment);
    expect(await kv.store(name).get(name)).toBe(1);
  });

  it("a number is the same key as its text", async () => {
    const store = kv.store(newName());
    await store.set(7 as never, "seven");
    expect(await store.getMany(["7", 7 as never])).toEqual(["seven", "seven"]);
  });

  it("a limiter's caller has only known fields, with usable IDs", async () => {
    const limiter = kv.limiter({ ...POLICY, name: newName(), onError: "open" });
    for (const caller of [{ user: false }, { apiKey: Number.NaN }, { userId: "a", address: "::1" }])
      expect(await errorOf(() => limiter.check(caller as never))).toSatisfy(isSlip);
  });

  it("a batch with two conditional puts of one key writes nothing", async () => {
    const store = kv.store(newName());
    const claims = ["ann", "bob"].map((value) => ({ put: { key: "seat", value, ifAbsent: true } }));
    await expect(store.batch(claims)).rejects.toThrow("two conditional puts");
    expect(await store.get("seat")).toBeNull();
  });

  it("the service rejects a number that is NaN, and an option that has no effect", async () => {
    const store = kv.store(newName());
    const board = kv.leaderboard(newName(), { mode: "set", windows: ["daily"] });
    const calls = [
      ...["by", "min", "max", "ttlMs"].map((name) => store.increment("a", { [name]: Number.NaN })),
      store.set("a", 1, { ttlMs: Number.NaN }),
      kv.topic(newName()).send(1, { delayMs: Number.NaN }),
      kv.topic(newName()).send(1, { deliverAt: new Date(Number.NaN) }),
      kv.limiter({ ...POLICY, name: newName() }).check("a", { cost: Number.NaN }),
      board.submit("a", 1, { at: new Date(Number.NaN) }),
      board.top({ period: "previous" }),
    ];
    const errors = await Promise.all(calls.map((call) => errorOf(() => call)));
    expect(errors.map(isSlip)).toEqual(calls.map(() => true));
  });
});

it.for(
  Object.entries<(options: object) => unknown>({
    patterns: (options) => patterns(env, options),
    createClient: (options) => createClient({ url: "http://kv.test", ...options }),
    rateLimit: (options) => rateLimit({ policies: [], ...options }),
    session: (options) => session(options),
    withSession: (options) =>
      withSession(new Request("http://kv.test"), env, () => new Response(), options),
    storeDriver: (options) => storeDriver({ store: patterns(env).store("a"), ...options }),
    consumers: (options) =>
      registerConsumers([{ [newName()]: { a: { handle() {}, ...options } } }], true),
  }),
)("%s throws for an option that it would ignore", async ([, create]) => {
  for (const name of ["tenantId", "signal"])
    expect(`${await errorOf(() => create({ [name]: "a" }))}`).toContain(name);
});

it("an ordered consumer throws for perKey, which would have no effect", () => {
  const group = { handle() {}, ordered: true, perKey: 2 };
  expect(() => registerConsumers([{ [newName()]: { group } }], true)).toThrow("perKey");
});

it("a session's field throws for a value that JSON would lose", () => {
  for (const value of BAD_VALUES) expect(() => fieldJson("a", value)).toThrow("cannot hold");
});
