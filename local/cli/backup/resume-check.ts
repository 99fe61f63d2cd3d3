/**
 * @module
 * Decides whether an interrupted export or import can resume. The store may have been emptied or changed since, so the
 * finished part is read again and compared.
 */
import { hash } from "node:crypto";
import { type Line, type PatternAdapter, ServiceFailed } from "./pattern-adapter.ts";

/**
 * Decides whether to resume, and notifies the user.
 *
 * @param line the number of the first line that has not been transferred
 */
export async function canResume(
  { repeat, log }: { readonly repeat?: string | undefined; readonly log?: (text: string) => void },
  line: number,
  matchesService: () => Promise<boolean>,
): Promise<boolean> {
  if (repeat === "restart") return false;
  const at = `line ${line.toLocaleString("en-US")}`;
  if (repeat === undefined && !(await matchesService().catch(falseIfUnreadable))) {
    log?.(
      `The previous run was interrupted at ${at}. The service may no longer match the earlier lines, so this run starts over.`,
    );
    return false;
  }
  const checkStatus = repeat === undefined ? "match the service" : "were not checked";
  log?.(`Resuming at ${at}. The earlier lines ${checkStatus}. To start over, add --anew.`);
  return true;
}

/** The API key used for an import may lack the `read` scope, and a store may be damaged. */
function falseIfUnreadable(error: unknown): false {
  if (error instanceof ServiceFailed && ["missing_scope", "corrupt"].includes(error.code))
    return false;
  throw error;
}

/** Checks, for an export, that the service's listing still starts with exactly these lines. */
export async function matchesExportedLines<Entry>(
  lines: AsyncIterable<string>,
  adapter: PatternAdapter<Entry>,
  signal: AbortSignal,
): Promise<boolean> {
  const stored = storedLines(adapter);
  for await (const line of lines) {
    const { value, done } = await stored.next();
    if (done || signal.aborted) return false;
    if (`${getLineIdentity(adapter, value)}` !== `${getLineIdentity(adapter, line)}`) return false;
  }
  return true;
}

/**
 * Maximum number of stored records to scan per imported line. Beyond that, rewriting the lines is cheaper than finding
 * them.
 */
const READS_PER_LINE_MAX = 100;
/** The maximum size of a `Map`. */
const LINES_MAX = 2 ** 24;

interface ImportCheckOptions<Entry> {
  readonly copied: PatternAdapter<Entry>;
  readonly lastLine: number;
  readonly signal: AbortSignal;
}

/** Checks, for an import, that the service still has every record up to `lastLine`, with the imported content. */
export async function hasImportedLines<Entry>(
  lines: AsyncIterable<Line<Entry>>,
  { copied: adapter, lastLine, signal }: ImportCheckOptions<Entry>,
): Promise<boolean> {
  if (lastLine >= LINES_MAX) return false;
  const expected = new Map<number, number>();
  for await (const { number, entry } of lines) {
    if (number > lastLine) break;
    const identity = getIdentity(adapter, entry);
    if (identity !== null) expected.set(...identity);
  }
  let readsLeft = lastLine * READS_PER_LINE_MAX;
  for await (const line of storedLines(adapter)) {
    const [name = 0, content] = getLineIdentity(adapter, line) ?? [];
    if (expected.get(name) === content) expected.delete(name);
    readsLeft -= 1;
    if (expected.size === 0 || readsLeft === 0 || signal.aborted) break;
  }
  return expected.size === 0;
}

/** Yields what an export would contain now. */
export async function* storedLines<Entry>(
  adapter: PatternAdapter<Entry>,
): AsyncGenerator<string, void> {
  for (let cursor: string | null = ""; cursor !== null;) {
    const { lines, next } = await adapter.read(cursor);
    yield* lines;
    cursor = next;
  }
}

type Identity = readonly [name: number, content: number];

function getIdentity<Entry>({ identify }: PatternAdapter<Entry>, entry: Entry): Identity | null {
  const texts = identify === undefined ? [JSON.stringify(entry), ""] : identify(entry);
  return texts && [hash52(texts[0]), hash52(texts[1])];
}

function getLineIdentity<Entry>(adapter: PatternAdapter<Entry>, line: string): Identity | null {
  const entry = adapter.parse(JSON.parse(line), line);
  return typeof entry === "string" ? [hash52(line), 0] : getIdentity(adapter, entry);
}

/**
 * Returns a 52-bit hash, which fits in a number. With 32 bits, collisions are likely among a hundred thousand entries.
 */
export const hash52 = (text: string): number =>
  Number.parseInt(hash("sha256", text).slice(0, 13), 16);
