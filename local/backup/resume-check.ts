/**
 * @module
 * Decides whether an interrupted export or import can resume. The store may have been emptied or changed since, so the
 * finished part is read again and compared.
 */
import { hash } from "node:crypto";
import { type Copied, type Line, ServiceFailed } from "./pattern-adapter.ts";

/** Decides, and tells users. @param line the first one that is not copied yet */
export async function mayGoOn(
  { repeat, say }: { readonly repeat?: string | undefined; readonly say?: (text: string) => void },
  line: number,
  isSame: () => Promise<boolean>,
): Promise<boolean> {
  if (repeat === "anew") return false;
  const at = `line ${line.toLocaleString("en-US")}`;
  if (repeat === undefined && !(await isSame().catch(unlessUnreadable))) {
    say?.(
      `The previous run was interrupted at ${at}. The service may no longer match the earlier lines, so this run starts over.`,
    );
    return false;
  }
  const before = repeat === undefined ? "match the service" : "were not checked";
  say?.(`Resuming at ${at}. The earlier lines ${before}. To start over, add --anew.`);
  return true;
}

/** The key of an import may not have the scope `read`. */
function unlessUnreadable(error: unknown): false {
  if (error instanceof ServiceFailed && error.code === "missing_scope") return false;
  throw error;
}

/** Of an export: whether the service still lists exactly these lines first. */
export async function isStillFirst<Entry>(
  lines: AsyncIterable<string>,
  copied: Copied<Entry>,
  signal: AbortSignal,
): Promise<boolean> {
  const stored = storedLines(copied);
  for await (const line of lines) {
    const { value, done } = await stored.next();
    if (done || signal.aborted) return false;
    if (`${identityOfLine(copied, value)}` !== `${identityOfLine(copied, line)}`) return false;
  }
  return true;
}

/** Beyond so many stored records for each line, it is cheaper to write the lines again than to find them. */
const READS_A_LINE_MAX = 100;
/** A `Map` takes no more. */
const LINES_MAX = 2 ** 24;

interface Written<Entry> {
  readonly copied: Copied<Entry>;
  readonly lastLine: number;
  readonly signal: AbortSignal;
}

/** Of an import: whether the service has every record up to `lastLine`, with the content that was written. */
export async function isStillThere<Entry>(
  lines: AsyncIterable<Line<Entry>>,
  { copied, lastLine, signal }: Written<Entry>,
): Promise<boolean> {
  if (lastLine >= LINES_MAX) return false;
  const wanted = new Map<number, number>();
  for await (const { number, entry } of lines) {
    if (number > lastLine) break;
    const identity = identityOf(copied, entry);
    if (identity !== null) wanted.set(...identity);
  }
  let readsLeft = lastLine * READS_A_LINE_MAX;
  for await (const line of storedLines(copied)) {
    const [name = 0, content] = identityOfLine(copied, line) ?? [];
    if (wanted.get(name) === content) wanted.delete(name);
    readsLeft -= 1;
    if (wanted.size === 0 || readsLeft === 0 || signal.aborted) break;
  }
  return wanted.size === 0;
}

async function* storedLines<Entry>(copied: Copied<Entry>): AsyncGenerator<string, void> {
  for (let cursor: string | null = ""; cursor !== null; ) {
    const { lines, next } = await copied.read(cursor);
    yield* lines;
    cursor = next;
  }
}

type Identity = readonly [name: number, content: number];

function identityOf<Entry>({ identify }: Copied<Entry>, entry: Entry): Identity | null {
  const texts = identify === undefined ? [JSON.stringify(entry), ""] : identify(entry);
  return texts && [hashOf(texts[0]), hashOf(texts[1])];
}

function identityOfLine<Entry>(copied: Copied<Entry>, line: string): Identity | null {
  const entry = copied.parse(JSON.parse(line), line);
  return typeof entry === "string" ? [hashOf(line), 0] : identityOf(copied, entry);
}

/** Of 52 bits, the most that a number holds: of 32 bits, two of a hundred thousand entries are often alike. */
export const hashOf = (text: string): number =>
  Number.parseInt(hash("sha256", text).slice(0, 13), 16);
