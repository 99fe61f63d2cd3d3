/**
 * @module
 * How the node model reads a record's expiry time, and what it reports about the record.
 */
import { extraRetentionMs, parseOps } from "../../records/write-conditions.ts";
import type { RingRecord } from "../node-interface.ts";

/** As in `expiry.lua`. */
const ENTRY = /^\/([^,]*),,,9007199254740991,expires,(\d+);/;

export const expiringLineage = (version: string, endsAtMs: number): string =>
  `/${version},,,9007199254740991,expires,${endsAtMs};`;

/** Returns the expiry time of this version's value, or null if it has none, and the record's remembered writes. */
export function expiryOf({ ops, value }: RingRecord, of = value?.version ?? null) {
  const [entry = "", version, endsAtMs] = ENTRY.exec(ops) ?? [];
  return { endsAtMs: version === of ? Number(endsAtMs) : null, ops: ops.slice(entry.length) };
}

export function fullRecord(record: RingRecord, nowMs: number): RingRecord {
  const { ballot, lineage, value, ops, atMs } = record;
  if (value === null) return { ballot, lineage, value, ops, atMs };
  const { version, valueBase64, contentType } = value;
  const { endsAtMs } = expiryOf(record);
  const left = endsAtMs === null ? {} : { expiresInMs: endsAtMs - nowMs };
  return { ballot, lineage, value: { version, valueBase64, contentType, ...left }, ops, atMs };
}

export function briefRecord(record: RingRecord): RingRecord {
  const { ballot, lineage, value, atMs } = record;
  const { endsAtMs, ops } = expiryOf(record, value?.version ?? "");
  const isKept = ballot.epoch > 0 && (value === null || endsAtMs !== null);
  const empty = value && { version: value.version, valueBase64: "", contentType: "" };
  return {
    ballot,
    lineage,
    value: empty,
    ops: "",
    atMs: atMs + (isKept ? extraRetentionMs(parseOps(ops)) : 0),
    ...(endsAtMs !== null && { endsAtMs }),
  };
}
