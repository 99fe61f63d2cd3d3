/** @module Runs inside the Worker: counts billable Durable Object usage, and serves the counts at `COUNTS_PATH`. */

import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import type { Counts } from "../../cli/costs/recorded-counts.ts";

export const COUNTS_PATH = "/counts-of-objects";
/** A request to this path empties the Worker's caches. They belong to its `env`, which is replaced. */
export const COLD_START_PATH = "/cold-start";

export type ObjectCounts = Pick<Counts, "objectRequests" | "rowsRead" | "rowsWritten">;

interface Worker {
  fetch(request: Request, env: object, ...rest: unknown[]): unknown;
}

interface DurableObject {
  readonly ctx: { readonly storage: { readonly sql: object } };
}

type Cursor = Pick<ObjectCounts, "rowsRead" | "rowsWritten">;

interface Sql {
  exec(query: string, ...values: unknown[]): Cursor & { one(): { readonly size: number } };
}

const rows = { read: 0, written: 0 };
let objectRequests = 0;
let runningMethods = 0;
let alarmsSet = 0;
let rowsAdded = 0;
let isStorageWatched = false;

/** Lists the methods of a prototype, including inherited ones. */
export function listMethods(prototype: object): string[] {
  if (prototype === Object.prototype) return [];
  const inherited = listMethods(Object.getPrototypeOf(prototype));
  return [...new Set([...Object.getOwnPropertyNames(prototype), ...inherited])];
}

/** Instruments the Durable Object classes among the bundle's exports. Returns a Worker that also serves the counts. */
export function counting(worker: Worker, exports: Readonly<Record<string, unknown>>): Worker {
  for (const objectClass of Object.values(exports)) {
    if (typeof objectClass !== "function") continue;
    for (const name of listMethods(objectClass.prototype)) {
      if (name !== "constructor") countCalls(objectClass.prototype, name);
    }
  }
  let coldEnv: object | undefined;
  return {
    ...worker,
    fetch(request, env, ...rest) {
      const { pathname } = new URL(request.url);
      if (pathname === COLD_START_PATH) {
        coldEnv = inOtherIsolate(env);
        return new Response();
      }
      if (pathname !== COUNTS_PATH) return worker.fetch(request, coldEnv ?? env, ...rest);
      return Response.json({
        objectRequests,
        rowsRead: rows.read,
        rowsWritten: rows.written + alarmsSet + rowsAdded,
      } satisfies ObjectCounts);
    },
  };
}

function countCalls(prototype: object, name: string): void {
  const method = Reflect.get(prototype, name);
  // A method that another one starts, as `many` starts `write`, is no request.
  Reflect.set(prototype, name, function (this: object, ...args: unknown[]) {
    if (runningMethods === 0) objectRequests += 1;
    runningMethods += 1;
    try {
      return method.apply(this, args);
    } finally {
      runningMethods -= 1;
    }
  });
  afterEachCall(prototype, name, (_, { ctx: { storage } }: DurableObject) => {
    if (isStorageWatched) return;
    // The storage classes are reachable only through an instance. All objects share them, so patch them once.
    isStorageWatched = true;
    countRows(Object.getPrototypeOf(storage.sql));
    afterEachCall(Object.getPrototypeOf(storage), "setAlarm", () => {
      alarmsSet += 1;
    });
  });
}

function countRows(prototype: Sql): void {
  const { exec } = prototype;
  prototype.exec = function (this: Sql, query, ...values) {
    const [, table] = /^\s*INSERT\b[A-Z ]*INTO (\w+)/.exec(query) ?? [];
    // A message's row is deleted within its operation, so that deletion is counted when it happens.
    const size = () =>
      table === undefined || table === "outbox"
        ? 0
        : exec.call(this, `SELECT COUNT(*) AS size FROM ${table}`).one().size;
    const before = size();
    const cursor = exec.call(this, query, ...values);
    rowsAdded += size() - before;
    // Count after the caller has read the cursor, but within this request: another request may not touch a partly read
    // cursor.
    queueMicrotask(() => {
      rows.read += cursor.rowsRead;
      rows.written += cursor.rowsWritten;
    });
    return cursor;
  };
}

function afterEachCall<Result, Self>(
  prototype: object,
  name: string,
  observe: (result: Result, self: Self) => void,
): void {
  const method = Reflect.get(prototype, name);
  Reflect.set(prototype, name, function (this: Self, ...args: unknown[]) {
    const result = method.apply(this, args);
    observe(result, this);
    return result;
  });
}
