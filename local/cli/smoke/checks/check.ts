/** @module A check is a short scenario that runs Lua scripts through the API and verifies what they return. */
import { inspect, isDeepStrictEqual } from "node:util";
import {
  type Client,
  type ClientOptions,
  KvError,
  type Problem,
} from "../../../../shared/client/index.ts";

export type Database = "Redis" | "Postgres";

export interface Names {
  /** The name for boards, topics and similar resources. It is the same in every run. */
  readonly name: string;
  /** The name for keys, members, users and locks. It is unique to the run. */
  readonly key: string;
}

export interface Fixture extends Names {
  readonly kv: Client;
  /** The options that `kv` was created with. */
  readonly service: ClientOptions;
  /** Registers a cleanup. Cleanups run at the end in reverse order, even after a failure. */
  defer(cleanUp: () => Promise<unknown>): void;
  /** Adds a line to the report. */
  note(line: string): void;
}

export interface Check {
  readonly name: string;
  /** The check is skipped on a deployment that lacks one of these databases. Defaults to those of its pattern. */
  readonly needs?: readonly Database[];
  /** Must tolerate the leftovers of a run that was killed, or that had no `admin` scope. */
  run(fixture: Fixture): Promise<void> | Promise<"skipped" | undefined>;
}

/** The TTL of test data, so that anything a killed run leaves behind expires, in patterns that support a TTL. */
export const TTL_MS = 600_000;

/** JSON that a faulty encoder would alter. */
export const TRICKY_JSON = { text: 'é😀 <&> "%d" \\', none: null, empty: {}, list: [] };

/** Both values appear in the report, so pass only data that the check itself wrote. */
export function expectEqual(what: string, actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  const show = (value: unknown) => inspect(value, { depth: 4, breakLength: Infinity });
  throw new Error(`Wrong ${what}: expected ${show(expected)}, got ${show(actual)}.`);
}

export async function unwrap<Data>(
  response: Promise<{ readonly data?: Data; readonly error?: Problem | undefined }>,
): Promise<NonNullable<Data>> {
  const { data, error } = await response;
  if (error !== undefined) throw new KvError(error);
  return data as NonNullable<Data>;
}

/**
 * The most pages of a listing to read. Some listings scan the whole database, and a smoke test must stay cheap on a
 * large one.
 */
const PAGES_MAX = 5;

/** Expects a list to contain exactly these items, unless it is too long to read to the end. */
export async function expectListed<Item>(
  what: string,
  page: (cursor?: string) => Promise<{ items: readonly Item[]; cursor: string | null }>,
  expected: readonly Item[],
): Promise<void> {
  const found: Item[] = [];
  let next: string | undefined;
  for (let pages = 0; pages < PAGES_MAX; pages += 1) {
    const { items, cursor } = await page(next);
    found.push(...items);
    if (cursor === null) return expectEqual(what, found, expected);
    next = cursor;
  }
}
