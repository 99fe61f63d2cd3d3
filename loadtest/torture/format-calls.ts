/** @module Formats calls and their responses. Two responses format identically only if they mean the same. */
import type { KeyValueCall, KeyValueResult } from "../../shared/histories/register-model.ts";

export function formatCall(call: KeyValueCall): string {
  const ttl = call.kind === "write" && call.ttlMs !== undefined ? ` for ${call.ttlMs} ms` : "";
  const value = call.kind === "write" ? ` "${call.value}"${ttl}` : "";
  const only = call.kind === "read" ? undefined : call.only;
  if (only === undefined) return `${call.kind}${value}`;
  return `${call.kind}${value} if ${only.kind}${only.kind === "version" ? ` ${only.version}` : ""}`;
}

export function formatResponse(result: KeyValueResult): string {
  if (result.kind === "done") {
    const created = result.created === true ? ", created" : "";
    return `done${result.version === undefined ? "" : `, version ${result.version}`}${created}`;
  }
  const { kind, record } = result;
  const found = kind === "found" ? "found" : "condition failed, the key has";
  if (record === undefined) return "condition failed";
  if (record === null) return `${found} no value`;
  const value = record.value === undefined ? "" : ` "${record.value}",`;
  return `${found}${value} version ${record.version}`;
}
