/**
 * @module
 * The smallest key-value pattern: it keeps its records in memory. It exists to test the HTTP routes that all
 * patterns share.
 */
import * as z from "zod";
import {
  evaluateWrite,
  type KnownOp,
  knownOp,
} from "../../../../shared/protocols/records/write-conditions.ts";
import type {
  RecordWrite,
  StoredRecord,
} from "../../../../shared/protocols/records/write-types.ts";
import { keyValueRoutes, type WriteOutcome } from "../routes.ts";
import { keyValueSpecs } from "../schema.ts";

interface Register {
  readonly record: (StoredRecord & { readonly expiresAtMs: number | null }) | null;
  readonly ops: readonly KnownOp[];
}

const specs = keyValueSpecs({
  pattern: "test",
  readQuery: z.strictObject({ level: z.literal("one").optional() }),
  replyHeaders: { "Kv-Level": "What was asked for" },
  writeProblems: { 409: ["contended"] },
});

export function registerRoutes() {
  const registers = new Map<string, Register>();
  let versions = 0;
  const write = (asked: RecordWrite): WriteOutcome => {
    const { record, ops } = registers.get(asked.key) ?? { record: null, ops: [] };
    const expiring = { ...asked, expiresAtMs: Number.MAX_SAFE_INTEGER - 100_000 };
    const decision = evaluateWrite({ version: record?.version ?? null, ops }, expiring, Date.now());
    if (decision.kind === "answered") return decision.written;
    if (decision.kind === "expired") return { kind: "ambiguous" };
    if (decision.kind === "refused") {
      registers.set(asked.key, { record, ops: decision.ops });
      return decision.written;
    }
    const version = asked.content === null ? null : `v${++versions}`;
    const effect = version === null ? "deleted" : record === null ? "created" : "updated";
    const expiresAtMs = asked.ttlMs === undefined ? null : Date.now() + asked.ttlMs;
    registers.set(asked.key, {
      record:
        asked.content === null ? null : { ...asked.content, version: version ?? "", expiresAtMs },
      ops: [...decision.ops, knownOp(expiring, effect, version)],
    });
    if (version === null) return { kind: "deleted", isReplayed: false };
    return { kind: "written", version, isCreated: record === null, isReplayed: false };
  };
  return keyValueRoutes(specs, {
    async read(call, key, { level = "all" }) {
      call.setHeader("Kv-Level", level);
      const record = registers.get(key)?.record ?? null;
      if (record === null || record.expiresAtMs === null) return record;
      const expiresInMs = record.expiresAtMs - Date.now();
      return expiresInMs > 0 ? { ...record, expiresInMs } : null;
    },
    write: async (_c, asked) => write(asked),
  });
}
