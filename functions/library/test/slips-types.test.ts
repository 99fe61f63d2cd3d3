/**
 * @module
 * Compiles the calls of `slips-table.ts`. `slips.worker.test.ts` shows which of them throw for `undefined`, and the
 * types must reject exactly those.
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { baseOf, HANDLES, NESTED_LOCK, type Part } from "./slips-table.ts";

const ROOT = join(import.meta.dirname, "../../..");

const PRELUDE = `import type { HeldLock, Kv } from ${JSON.stringify(join(ROOT, "shared/client/index.ts"))};
declare const kv: Kv, held: HeldLock, ok: any;
const { ring, quorum, shards, items } = kv, store = kv.store(ok), board = kv.leaderboard(ok), topic = kv.topic(ok);
const group = topic.group(ok), limiter = kv.limiter(ok), rateLimit = kv.rateLimit(ok), sessions = kv.sessions(ok);
const [row] = (await store.list()).items, [entry] = (await board.top()).entries, [message] = (await topic.retained()).messages;
`;

interface Call {
  readonly code: string;
  /** `exactly`: for certain only with `exactOptionalPropertyTypes`. */
  readonly isRejected: "always" | "exactly" | "never";
}

const OTHER_CALLS: readonly Call[] = [
  ...[
    "store.batch([{ put: { ...row, value: 2 } }])",
    "store.batch([{ delete: row }])",
    "store.batch([], { checks: [row] })",
    "store.batch([], { increments: [{ ...row, by: 1 }] })",
    `store.batch([], { send: [{ ...message, topic: "a" }] })`,
    "board.submitAll([entry])",
    "topic.sendAll([message])",
    "topic.send(1, message)",
  ].map((code) => ({ code, isRejected: "always" as const })),
  ...[
    `kv.request("GET /bloom-sstable/stores", { query: { prefix: undefined } })`,
    `kv.request("DELETE /cache-aside/items/{id}", { path: ok, headers: { "If-Match": undefined } })`,
  ].map((code) => ({ code, isRejected: "exactly" as const })),
  ...[
    "store.batch([{ put: { key: row.key, value: 2, ifUnchanged: row } }])",
    `kv.request("GET /cache-aside/items/{id}", { path: ok, headers: { "If-None-Match": undefined } })`,
  ].map((code) => ({ code, isRejected: "never" as const })),
];

/** Returns the source of `part` with each of its fields undefined in turn. Every other value has the type `any`. */
function withUndefined(part: Part): Call[] {
  if (part.kind === "list")
    return withUndefined(part.item).map((one) => ({ ...one, code: `[${one.code}]` }));
  if (!("fields" in part)) return [];
  return Object.entries(part.fields).flatMap(([name, field]) => {
    // A union requires these: an operation is a `put` or a `delete`, and `discard` needs `ids` or `all`.
    const base = "all" in part.fields ? ["ids"] : Object.keys(baseOf(part));
    const others = base.filter((one) => one !== name).map((one) => `${one}: ok, `);
    const inObject = (one: Call) => ({
      ...one,
      code: `{ ${others.join("")}${name}: ${one.code} }`,
    });
    const nested = withUndefined(field).map(inObject);
    if (!["key", "guard", "setting", "list"].includes(field.kind)) return nested;
    const isAccepted = field.kind === "setting" || "mayBeUndefined" in field;
    const isRejected = isAccepted ? "never" : "exactly";
    return [inObject({ code: "undefined", isRejected }), ...nested];
  });
}

function callsOf(method: string, row: readonly Part[]): Call[] {
  return row.flatMap((part, index) =>
    withUndefined(part).map((one) => {
      const given = row.map(() => "ok").with(index, one.code);
      return { ...one, code: `${method}(${given.join(", ")})` };
    }),
  );
}

const CALLS = [
  ...Object.entries(HANDLES).flatMap(([handle, [, rows]]) =>
    Object.entries(rows).flatMap(([name, row]) => callsOf(`${handle}.${name}`, row)),
  ),
  ...callsOf("held.lock", NESTED_LOCK),
  ...OTHER_CALLS,
];

/** Returns the lines of `source` that do not compile. */
async function rejectedLines(source: string, exactOptionalPropertyTypes: boolean) {
  const folder = await mkdtemp(join(tmpdir(), "slips-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const compilerOptions = {
    target: "esnext",
    module: "preserve",
    types: [],
    strict: true,
    exactOptionalPropertyTypes,
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    noEmit: true,
  };
  await writeFile(join(folder, "calls.ts"), source);
  await writeFile(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const output = await new Promise<string>((resolve) =>
    execFile(join(ROOT, "node_modules/.bin/tsc"), [], { cwd: folder }, (_, out) => resolve(out)),
  );
  const failed = new Set(
    Array.from(output.matchAll(/^calls\.ts\((\d+),/gm), ([, at]) => Number(at)),
  );
  return source.split("\n").filter((_, index) => failed.has(index + 1));
}

it.for([
  ["with exactOptionalPropertyTypes, the types reject exactly the calls that throw", true],
  ["without it, they still reject a listed row, and no call that works", false],
] as const)("%s", { timeout: 120_000 }, async ([, isExact]) => {
  const calls = CALLS.filter(({ isRejected }) => isExact || isRejected !== "exactly");
  const rejected = calls.filter(({ isRejected }) => isRejected !== "never");
  const source = PRELUDE + calls.map(({ code }) => code).join("\n");
  expect(await rejectedLines(source, isExact)).toEqual(rejected.map(({ code }) => code));
});
