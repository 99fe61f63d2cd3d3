/**
 * @module
 * The routes that only `export` and `import` need. A restore has a route of its own, so that no header or parameter that an
 * app forwards can turn an ordinary write into one.
 */

import type * as z from "zod";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { fromBase64 } from "../../../shared/kernel/encoding/base64.ts";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { endpoint } from "../../http/endpoint.ts";
import { idempotencyMismatch } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { empty, json } from "../../http/reply.ts";
import { buildOpAsync } from "../../http/request/idempotency-key.ts";
import { objectName } from "../store-calls.ts";
import {
  BEGIN_IMPORT,
  CHANGE_RECORDS,
  END_IMPORT,
  LIST_RECORDS,
  RESTORE,
} from "./backup-schema.ts";
import { callRequestStore, getStoreRef, type StoreCall, writeUntilKnown } from "./call-store.ts";
import { importEnded, reject } from "./problems.ts";
import { parseTimer } from "./timers.ts";

export const storeBackupRoutes = [
  endpoint("POST /stores/{store}/restore", RESTORE, (call) => restoreKey(call, call.body)),
  endpoint("GET /stores/{store}/idempotency-records", LIST_RECORDS, async (call) => {
    const { cursor, snapshot } = call.query;
    const wanted = snapshot === undefined ? undefined : Number(snapshot);
    const page = await attemptRead(call.deps.attempts, (timeoutMs) =>
      callRequestStore(call, (stub) => stub.listRecords(cursor, wanted), { timeoutMs }),
    );
    if (page === null)
      return reject("bad_cursor", {
        detail: "The store was rewound or destroyed after this snapshot. Start over.",
        errors: [{ at: "query.snapshot", message: "is ahead of the store" }],
      });
    const { records, sequence, after } = page;
    return json(
      { records, snapshot: String(sequence), cursor: after, isImporting: page.isImporting },
      200,
    );
  }),
  endpoint("POST /stores/{store}/idempotency-records", CHANGE_RECORDS, async (call) => {
    const reply = await writeUntilKnown(call, (stub, expiresAtMs) =>
      stub.changeRecords(call.body, expiresAtMs),
    );
    return reply instanceof ErrorReply ? reply : empty(204);
  }),
  endpoint("PUT /stores/{store}/import", BEGIN_IMPORT, async (call) => {
    const name = objectName(call.deps.config.instance, getStoreRef(call));
    return json(await callRequestStore(call, (stub) => stub.beginImport(name, call.body)), 200);
  }),
  endpoint("DELETE /stores/{store}/import", END_IMPORT, async (call) => {
    if (await callRequestStore(call, (stub) => stub.endImport(call.query.run))) return empty(204);
    return importEnded();
  }),
] as const;

async function restoreKey(call: StoreCall, body: z.output<typeof RESTORE.body>) {
  const { key, valueBase64, contentType: type, ttlMs, snapshot } = body;
  const timer = parseTimer(call, body.timer, "body.timer") ?? null;
  if (timer instanceof ErrorReply) return timer;
  const idempotencyKey = call.header("Idempotency-Key");
  const op = await buildOpAsync(
    { method: "POST", idempotencyKey, body: valueBase64 },
    call.deps.newId,
  );
  const write = {
    key,
    content: { type, value: fromBase64(valueBase64), ttlMs, timer },
    // An Idempotency-Key is scoped to one key, but the store's operation IDs are shared by all its keys.
    op: idempotencyKey === undefined ? op : { ...op, id: shortHash(`${op.id} restore ${key}`) },
    condition: { kind: "absent" },
    backupSequence: Number(snapshot),
  } as const;
  const reply = await writeUntilKnown(call, (stub, expiresAtMs) =>
    stub[timer ? "writeWithTimer" : "restoreKey"]({ ...write, expiresAtMs }),
  );
  if (reply instanceof ErrorReply) return reply;
  if ("isReplayed" in reply && reply.isReplayed) call.setHeader("Idempotency-Replayed", "true");
  if (reply.kind === "written") return json({ version: reply.version }, 200);
  if (reply.kind === "mismatch") return idempotencyMismatch();
  const detail = "The key exists and is intact, so it keeps its value.";
  return reject("precondition_failed", { detail });
}
