/**
 * @module
 * Text edits to programs and pages, for builds and tests. If the text has changed so that an edit no longer applies,
 * the edit throws instead of silently doing nothing.
 */

const TIME = "redis.call('TIME')";

/** Like `String.replace`, but inserts `replacement` literally, and throws if there is no match. */
export function replaceOrThrow(text: string, part: string | RegExp, replacement: string): string {
  let isFound = false;
  const edited = text.replace(part, () => {
    isFound = true;
    return replacement;
  });
  if (!isFound) throw new Error(`There is no ${part} to replace in: ${text.slice(0, 80)} …`);
  return edited;
}

/**
 * Replaces every read of the clock in a Lua script with the expression `time`. A script may have no such reads. Throws
 * if the script spells the call differently, because that call would still read the real clock.
 */
export function replaceClockReads(source: string, time: string): string {
  const parts = source.split(TIME);
  if (parts.some((part) => /['"]time['"]/i.test(part))) {
    throw new Error(`A script must read the clock as ${TIME}:\n${source}`);
  }
  return parts.join(time);
}

/** Fills the generated sections of a Markdown page, each of which lies between `<!-- name -->` and `<!-- end of name -->`. */
export function replaceBlocks(page: string, blocks: Readonly<Record<string, string>>): string {
  return Object.entries(blocks).reduce((text, [name, content]) => {
    const block = new RegExp(
      `(?<=<!-- ${name} -->\\n\\n).*?(?=\\n\\n<!-- end of ${name} -->)`,
      "s",
    );
    return replaceOrThrow(text, block, content);
  }, page);
}
