/**
 * @module
 * Generators for everything that the API accepts and a backup must hold. Each reaches the limits of its input.
 */
import * as fc from "fast-check";
import { LIMITS } from "../../../../shared/limits.ts";

const optional = <Value>(value: fc.Arbitrary<Value>) =>
  fc.option(value, { nil: undefined, freq: 2 });
const between = (min: number, max: number) =>
  fc.oneof(fc.constantFrom(min, max), fc.integer({ min, max }));
const isPathPart = (text: string) => !/^\.{0,2}$/.test(text);

/** Strings that are special in URLs, JSON, lines of text, Redis or JavaScript objects. */
const SPECIAL = [
  ..."\0\t\n\r\x01\x7f\x85\xa0\u2028\ufeff\ufffd\uffff /\\\"'%+?#&.,:;*[{é請😀",
  "%2e",
  "%2F",
  "%25",
  "..",
  "__proto__",
  "null",
  ',"member":',
];

const character = fc.oneof(
  fc.constantFrom(...SPECIAL),
  fc.string({ unit: "binary", minLength: 1, maxLength: 1 }),
);

/** Generates text that is either short, or repeated and padded to exactly `bytesMax` bytes. */
function text(bytesMax: number, unit = character) {
  const short = fc.string({ unit, minLength: 1, maxLength: 4 }).filter(isPathPart);
  const filled = (adapterOptions: string) => {
    const bytes = Buffer.byteLength(adapterOptions);
    return adapterOptions.repeat(Math.floor(bytesMax / bytes)) + "x".repeat(bytesMax % bytes);
  };
  return fc.oneof(short, short, short.map(filled));
}

const PLAIN = [..."Az09._~:@-", "__proto__"];
const plainName = text(128, fc.constantFrom(...PLAIN));
/** Includes the escapes that the library writes for other characters. */
const name = text(128, fc.constantFrom(...PLAIN, "=7C", "=2F", "=FF"));
const timeZone = optional(fc.constantFrom("UTC", "utc", "Asia/Kathmandu", "Pacific/Kiritimati"));
const revision = optional(between(1, Number.MAX_SAFE_INTEGER));

const TYPE_MAX = LIMITS.contentTypeCharacters;

export const keyRecord = fc.record({
  key: text(LIMITS.keyBytes),
  contentType: fc.oneof(
    fc.constantFrom(
      'application/pdf; name="請求書.pdf"',
      " text/plain ",
      " ",
      "請".repeat(TYPE_MAX),
    ),
    text(
      TYPE_MAX,
      character.filter((one) => !/[\0\r\n]/.test(one)),
    ),
  ),
  value: fc.oneof(
    { weight: 10, arbitrary: fc.uint8Array().map((bytes) => Buffer.from(bytes)) },
    { weight: 10, arbitrary: text(64).map((one) => Buffer.from(one)) },
    fc.constantFrom(0, 0xff).map((byte) => Buffer.alloc(LIMITS.valueBytes, byte)),
  ),
  ttlMs: optional(between(3_600_000, LIMITS.ttlMs)),
});

/** Cases that are too rare in a random sample: each special string at both ends of a key, and as a value. */
export const specialKeyRecords = SPECIAL.map((special) => ({
  key: `${special}k${special}`,
  contentType: "text/plain",
  value: Buffer.from(special),
  ttlMs: undefined,
}));

const NUMBERS = ["12345678901234567891", "9007199254740993", "1.50", "-0", "1E2", "1e-400"];

/** JSON text without white space. */
function json({ bytesMax, depthMax }: { readonly bytesMax: number; readonly depthMax: number }) {
  const leaf = fc.oneof(
    fc.constantFrom(...NUMBERS, "null", "false", '""', '"\\ud800"', '{"__proto__":{"toJSON":1}}'),
    text(64).map((one) => JSON.stringify(one)),
    fc.json({ maxDepth: 2 }).filter((one) => one.length < 100),
  );
  const deepest = (inner: string) => `${"[".repeat(depthMax)}${inner}${"]".repeat(depthMax)}`;
  const largest = (inner: string) =>
    `[${inner},"${"x".repeat(bytesMax - Buffer.byteLength(inner) - 5)}"]`;
  return fc.oneof(
    { weight: 6, arbitrary: leaf },
    { weight: 2, arbitrary: fc.constantFrom(...NUMBERS).map(deepest) },
    leaf.map(largest),
  );
}

export const item = fc.record({
  id: plainName,
  value: json({ bytesMax: LIMITS.valueBytes, depthMax: LIMITS.jsonDepth }),
});

const entry = fc.record({
  member: text(
    LIMITS.foreignIdBytes,
    character.filter((one) => !/\p{Cc}/u.test(one)),
  ),
  score: fc.oneof(between(-1, 1), between(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)),
  // The body of a submit adds one level of nesting.
  metadata: optional(json({ bytesMax: LIMITS.metadataBytes, depthMax: LIMITS.jsonDepth - 1 })),
});

export const board = fc.record({
  board: name,
  definition: fc.record({
    order: fc.constantFrom("asc", "desc"),
    mode: fc.constantFrom("set", "best", "increment"),
    tie: fc.constantFrom("earliest", "latest", "member"),
    windows: fc.subarray(["daily", "weekly", "monthly"]),
    timeZone,
  }),
  ranks: fc.constantFrom({}, { rankMode: "competition" }, { rankMode: "competition", dense: true }),
  entries: fc.uniqueArray(entry, { selector: ({ member }) => member, minLength: 4, maxLength: 8 }),
});

const units = between(1, 1_000_000);
const windowMs = between(1, 31 * 86_400_000);

export const policy = fc.record({
  policy: name,
  revision,
  common: fc.record({ limit: units, onError: fc.constantFrom("open", "closed") }),
  specific: fc.oneof(
    fc.record({
      algorithm: fc.constantFrom("gcra", "token-bucket"),
      windowMs,
      burst: optional(units),
    }),
    fc.record({ algorithm: fc.constantFrom("fixed-window", "sliding-window"), windowMs }),
    fc.record({
      algorithm: fc.constant("quota"),
      limit: between(1, 10 ** 15 - 1),
      period: fc.constantFrom("day", "week", "month"),
      timeZone,
    }),
  ),
});

const group = fc.record({
  group: name,
  revision,
  definition: fc.record({
    from: fc.constantFrom<string | number>(
      "earliest",
      "latest",
      "1700000000000-5-0",
      "1969-12-31",
      "2999-12-24T18:00:00.123456789+01:00",
      9_999_999_999_999,
    ),
    visibilityMs: between(1_000, 3_600_000),
    maxDeliveries: between(1, 100),
    ordered: optional(fc.boolean()),
  }),
});

export const topic = fc.record({
  topic: name,
  definition: fc.record({
    partitions: between(1, 64),
    maxLength: optional(between(1, 10_000_000)),
    retentionMs: optional(between(1, 365 * 86_400_000)),
  }),
  groups: fc.uniqueArray(group, { selector: (one) => one.group, maxLength: 3 }),
});
