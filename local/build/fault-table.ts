/** @module Generates the table of faults in `docs/service.md`, from the comments beside `FAULT_KINDS`. */
import { FAULT_KINDS } from "../stack/faults/fault.ts";
import { findExplanations } from "./explanations.ts";

/** @throws if a kind of fault has no comment */
export function faultTable(source: string): string {
  const explanations = findExplanations("fault", [source]);
  const rows = FAULT_KINDS.map((kind) => {
    const effect = explanations.find(({ name }) => name === kind)?.text;
    if (effect === undefined)
      throw new Error(`${kind} needs a "// @fault ${kind}: Effect" comment.`);
    return `| \`${kind}\` | ${effect} |`;
  });
  return ["| Kind | Effect |", "|---|---|", ...rows].join("\n");
}
