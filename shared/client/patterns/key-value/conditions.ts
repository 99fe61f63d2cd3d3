/**
 * @module
 * The conditions of writes. `ifUnchanged` exists only in the client, which sends it as `ifVersion` or `ifAbsent`, so it
 * works with every key-value pattern.
 */
import { asRecord } from "../../../kernel/as-record.ts";
import { badOption } from "../../methods/unknown-options.ts";

/** Valid in a request, but no store issues it. */
const UNMATCHABLE_VERSION = "**";

/** Replaces `ifUnchanged` with the condition that it stands for. @throws KvError */
export function resolveCondition<Options>(options: Options): Options {
  const fields = asRecord(options);
  const { ifUnchanged: entry } = fields;
  if (!("ifUnchanged" in fields)) return options;
  const { version } = asRecord(entry);
  if (entry !== null && typeof version !== "string") {
    throw badOption("ifUnchanged must be what entry returned: an object with a version, or null.");
  }
  if (hasCondition(fields)) {
    throw badOption("ifUnchanged cannot be combined with ifVersion or ifAbsent.");
  }
  // The version may come from a visitor's form, so it must never act as the wildcard.
  const ifVersion = version === "*" ? UNMATCHABLE_VERSION : version;
  const condition = entry === null ? { ifAbsent: true } : { ifVersion };
  return { ...options, ifUnchanged: undefined, ...condition };
}

/** Builds `If-Match` from the result of `resolveCondition`. */
export function ifMatchHeader(options: {
  readonly ifVersion?: string | undefined;
}): string | undefined {
  const { ifVersion } = options;
  if (ifVersion === undefined || ifVersion === "*") return ifVersion;
  return `"${ifVersion}"`;
}

function hasCondition({ ifVersion, ifAbsent }: Readonly<Record<string, unknown>>): boolean {
  return ifVersion !== undefined || Boolean(ifAbsent);
}

/**
 * Detects a lost update within one batch, such as a transfer to oneself: all conditions see the state before the batch,
 * so both writes of a key pass, and the last one wins.
 *
 * @throws KvError if a key that `ifUnchanged` guards is written twice, or any key has two conditional puts
 */
export function checkRepeatedKeys(
  operations: readonly object[],
  checks: readonly object[] = [],
): void {
  const records = operations.map(asRecord);
  const writes = records.map(({ put, delete: target = put }) => asRecord(target));
  const guards = [...writes, ...checks.map(asRecord)].filter((fields) => "ifUnchanged" in fields);
  const guardedKeys = new Set(guards.map(({ key }) => key));
  if (repeatsKey(writes.filter(({ key }) => guardedKeys.has(key)))) {
    throw badOption("A batch cannot write a key twice if it has ifUnchanged.", "bad_body");
  }
  if (repeatsKey(records.map(({ put }) => asRecord(put)).filter(hasCondition))) {
    throw badOption(
      "A batch cannot have two conditional puts of one key, because the first value would be lost. Combine them.",
      "bad_body",
    );
  }
}

const repeatsKey = (writes: readonly Readonly<Record<string, unknown>>[]) =>
  new Set(writes.map(({ key }) => key)).size < writes.length;
