/** Applies the same random operations to `kvNamespace` and to Miniflare's Workers KV, and compares every result. */
import { env } from "cloudflare:workers";
import * as fc from "fast-check";
import { it } from "vitest";
import { newName, TRANSPORTS } from "../../library/test/transports.ts";
import { kvNamespace } from "../kv-namespace/index.ts";

const { TEST_KV } = env as unknown as { readonly TEST_KV: KVNamespace };

const NOW = Math.floor(Date.now() / 1_000);
/** The two writes of a key happen at different times, so expirations are compared in steps of this many seconds. */
const STEP = 1_000;

const mostly = <Usual, Rare>(usual: fc.Arbitrary<Usual>, ...rare: Rare[]) =>
  fc.oneof({ weight: 12, arbitrary: usual }, { weight: 1, arbitrary: fc.constantFrom(...rare) });

/**
 * U+FF5E sorts before the emoji in UTF-8, and after it in UTF-16. No key is an integer, because workerd leaves those out of
 * bulk reads.
 */
const VALID_KEYS = ["a", "a/b", "a%2F ?#+", 'a"\\\n', "b", "b1", "～", "😀", "é".repeat(256)];
const key = mostly(fc.constantFrom(...VALID_KEYS), "", ".", "..", "é".repeat(257));
const keys = mostly(fc.array(key, { minLength: 1, maxLength: 4 }), [], Array(101).fill("a"));

const text = fc.oneof(
  fc.json({ maxDepth: 1 }),
  fc.string({ unit: "grapheme" }),
  fc.constantFrom("", '"quoted"', " 1.0 ", "12345678901234567890", "null", "{}\nsecond line"),
);
const bytes = fc.uint8Array({ maxLength: 16 });
/** Functions, because a stream can be read only once. */
const value = fc.oneof(
  text.map((one) => () => one),
  text.map((one) => () => new Blob([one, one]).stream()),
  bytes.map((one) => () => one.slice().buffer),
  bytes.map((one) => () => Uint8Array.of(9, ...one, 9).subarray(1, -1)),
  bytes.map((one) => () => Uint16Array.from(one)),
  mostly<() => unknown, () => unknown>(
    bytes.map((one) => () => new DataView(one.buffer)),
    () => ({ not: "a value" }),
    () => null,
    () => 5,
  ),
);

const ttl = mostly(
  fc.integer({ min: 1, max: 9 }).map((steps) => steps * STEP),
  -1,
  0,
  30,
);
const putOptions = fc.record(
  {
    expirationTtl: ttl,
    expiration: ttl.map((seconds) => NOW + seconds),
    metadata: mostly(
      fc.oneof(fc.dictionary(fc.constantFrom("a", "b"), text), fc.constantFrom(0, false, "", null)),
      "x".repeat(1_022),
      "x".repeat(1_023),
    ),
  },
  { requiredKeys: [] },
);

const type = mostly(fc.constantFrom("text", "text", "json", "arrayBuffer", "stream"), "blob");
const getOptions = fc.oneof(fc.constant(undefined), type, fc.record({ type }));
const listOptions = fc.record(
  {
    prefix: fc.constantFrom(null, "", "a", "a%", "é", "😀", "z"),
    limit: mostly(fc.integer({ min: 1, max: 3 }), 0, 1_000, 1_001),
  },
  { requiredKeys: [] },
);

type Operation = [method: keyof KVNamespace, ...args: unknown[]];

const put = fc.tuple(fc.constant("put"), key, value, fc.option(putOptions, { nil: undefined }));
const operation: fc.Arbitrary<Operation> = fc.oneof(
  put,
  put,
  fc.tuple(fc.constant("delete"), key),
  fc.tuple(fc.constantFrom("get", "getWithMetadata"), key, getOptions),
  fc.tuple(fc.constantFrom("get", "getWithMetadata"), keys, getOptions),
  fc.tuple(fc.constant("list"), listOptions),
);

/** The result as plain data. Error messages and cursors may differ. */
async function apply(namespace: KVNamespace, [method, ...args]: Operation): Promise<unknown> {
  try {
    if (method === "list") return await allPages(namespace, Object(args[0]));
    const given = args.map((arg) => (typeof arg === "function" ? arg() : arg));
    return await comparable(await Reflect.apply(namespace[method], namespace, given));
  } catch {
    return "rejected";
  }
}

async function allPages(namespace: KVNamespace, options: KVNamespaceListOptions) {
  const pages: unknown[] = [];
  for (let cursor: string | null = null; ;) {
    const page: KVNamespaceListResult<unknown> = await namespace.list({ ...options, cursor });
    const listed = page.keys.map(({ expiration, ...rest }) => {
      return { ...rest, steps: expiration && Math.round((expiration - NOW) / STEP) };
    });
    pages.push({ ...page, keys: listed, cursor: "cursor" in page });
    if (page.list_complete) return pages;
    cursor = page.cursor;
  }
}

async function comparable(result: unknown): Promise<unknown> {
  if (result instanceof ArrayBuffer) return { arrayBuffer: [...new Uint8Array(result)] };
  if (result instanceof ReadableStream) {
    return { stream: await comparable(await new Response(result).arrayBuffer()) };
  }
  const { value: inner, cacheStatus } = Object(result);
  return cacheStatus === undefined ? result : { ...Object(result), value: await comparable(inner) };
}

it.for([
  ["in a Worker", 1],
  ["over HTTP", 2],
] as const)(
  "kvNamespace gives the same results as Workers KV %s",
  async ([transport, seed], { expect }) => {
    const seen = new Set<string>();
    const agree = async (operations: Operation[]) => {
      await Promise.all(VALID_KEYS.map((name) => TEST_KV.delete(name)));
      const ours = kvNamespace(TRANSPORTS[transport]().store(newName()));
      for (const one of [...operations, ["list", {}] satisfies Operation]) {
        const [actual, expected] = await Promise.all([apply(ours, one), apply(TEST_KV, one)]);
        expect(actual, JSON.stringify(one)).toStrictEqual(expected);
        seen.add(`${one[0]} ${expected === "rejected"}`);
      }
    };
    const operations = fc.array(operation, { minLength: 60, maxLength: 60 });
    const run = { seed, numRuns: 8, endOnFailure: true };
    await fc.assert(fc.property(operations, agree), run);
    // Each of the five methods has both succeeded and been rejected.
    expect(seen.size).toBe(10);
  },
);
