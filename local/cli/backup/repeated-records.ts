/** @module Reports the lines of an import that overwrite earlier ones. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { formatCount } from "../../../shared/kernel/format-count.ts";
import type { Line, PatternAdapter } from "./pattern-adapter.ts";

/** Bounds the memory. In a file with more names, the count is a lower bound. */
const NAMES_MAX = 1_000_000;

/** Yields the lines unchanged, and then logs how many of them repeated a member or key. */
export async function* reportRepeats<Entry, Item extends Line<Entry>>(
  lines: AsyncIterable<Item>,
  { identify }: Pick<PatternAdapter<Entry>, "identify">,
  log?: (text: string) => void,
): AsyncGenerator<Item> {
  const names = new Set<string>();
  let first: Item | undefined;
  let repeats = 0;
  for await (const line of lines) {
    yield line;
    const [name = "", content] = identify?.(line.entry) ?? [];
    // Definitions and expired records have no content, and overwrite nothing.
    if (!content) continue;
    if (names.has(name)) {
      first ??= line;
      repeats += 1;
    } else if (names.size < NAMES_MAX) names.add(name);
  }
  if (first === undefined) return;
  const count = `${names.size < NAMES_MAX ? "" : "At least "}${formatCount(repeats, "row")}`;
  const [noun, remark] =
    "member" in asRecord(first.entry) ? ["member", ", whatever the board's mode"] : ["key", ""];
  log?.(
    `${count} repeated a ${noun}, starting at line ${first.number}. The last row of each ${noun} counts${remark}.`,
  );
}
