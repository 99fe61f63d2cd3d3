/** @module Formats calls and their responses. Two responses format identically only if they mean the same. */
import type { KeyValueAnswer, KeyValueCall } from "../../shared/histories/register-model.ts";

export function asked(call: KeyValueCall): string {
  const life = call.kind === "write" && call.ttlMs !== undefined ? ` for ${call.ttlMs} ms` : "";
  const value = call.kind === "write" ? ` "${call.value}"${life}` : "";
  const only = call.kind === "read" ? undefined : call.only;
  if (only === undefined) return `${call.kind}${value}`;
  return `${call.kind}${value} if ${only.kind}${only.kind === "version" ? ` ${only.version}` : ""}`;
}

export function told(answer: KeyValueAnswer): string {
  if (answer.kind === "done") {
    const created = answer.created === true ? ", created" : "";
    return `done${answer.version === undefined ? "" : `, version ${answer.version}`}${created}`;
  }
  const { kind, record } = answer;
  const found = kind === "found" ? "found" : "condition failed, the key has";
  if (record === undefined) return "condition failed";
  if (record === null) return `${found} no value`;
  const value = record.value === undefined ? "" : ` "${record.value}",`;
  return `${found}${value} version ${record.version}`;
}
