/**
 * @module
 * Streams the lines of a file that may not fit into memory. Accepts UTF-8 with or without a byte-order mark, UTF-16
 * with one, and any style of line ending.
 */
import { isUtf8 } from "node:buffer";
import { closeSync, createReadStream, existsSync, openSync, readSync, statSync } from "node:fs";
import { createInterface } from "node:readline";
import { detectBomEncoding, toReadError } from "../../command-support/text-file.ts";
import { describeEncoding } from "./legacy-encodings.ts";

/** Throws an error with a user-facing message if the file does not exist or is not text. */
export async function* readLines(path: string): AsyncGenerator<string> {
  assertRegularFile(path);
  const decoder = new TextDecoder(detectEncoding(path), { fatal: true });
  const tryDecode = (bytes?: Uint8Array) => {
    try {
      return bytes === undefined ? decoder.decode() : decoder.decode(bytes, { stream: true });
    } catch {
      return null;
    }
  };
  let usesBareCr: boolean | undefined;
  const hasCrLineEndings = (text: string) => {
    usesBareCr ??= !text.includes("\n") && /\r./.test(text);
    return usesBareCr;
  };
  // A line can span several chunks, which are joined only once.
  let parts: string[] = [];
  for await (const bytes of createReadStream(path)) {
    const text = tryDecode(bytes as Uint8Array);
    if (text === null) throw await createEncodingError(path);
    // Classic Mac OS ends lines with a bare carriage return, which has no other use in JSON Lines or CSV.
    const [first = "", ...more] = text.split(hasCrLineEndings(text) ? "\r" : "\n");
    parts.push(first);
    for (const next of more) {
      yield stripTrailingCr(parts.join(""));
      parts = [next];
    }
  }
  if (tryDecode() === null) throw await createEncodingError(path);
  const last = parts.join("");
  if (last !== "") yield stripTrailingCr(last);
}

const stripTrailingCr = (line: string): string => (line.endsWith("\r") ? line.slice(0, -1) : line);

function assertRegularFile(path: string): void {
  if (!existsSync(path) || statSync(path).isFile()) return;
  throw new Error(
    statSync(path).isDirectory()
      ? `${path} is a folder. Pass the path of a file, or restore a backup with --all.`
      : `${path} is a pipe or a device. An import reads its input twice, to validate it first, so save it as a regular file.`,
  );
}

function detectEncoding(path: string) {
  const start = new Uint8Array(4);
  try {
    const file = openSync(path, "r");
    try {
      readSync(file, start);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw toReadError(path, error);
  }
  const kind = UNSUPPORTED_FILE_TYPES.find(([mark]) =>
    mark.test(Buffer.from(start).toString("hex")),
  )?.[1];
  if (kind !== undefined) throw new Error(`${path} is ${kind}`);
  return detectBomEncoding(start);
}

/** Unsupported file types, recognized by their first bytes. */
const UNSUPPORTED_FILE_TYPES: readonly (readonly [mark: RegExp, kind: string])[] = [
  [/^(504b0304|d0cf11e0)/, "a workbook or an archive. Save the sheet as CSV UTF-8, or unpack it."],
  [/^(fffe0000|0000feff)/, "UTF-32. Save it as UTF-8."],
  [/^1f8b/, "compressed with gzip. Decompress it first."],
  [
    /^((?!00)..00(?!00)..00|00(?!00)..00(?!00)..)/,
    "UTF-16 without a byte-order mark. Save it as UTF-8.",
  ],
];

/** The number of invalid lines that are sampled to guess the encoding. */
const SAMPLE_LINES = 100;

async function createEncodingError(path: string): Promise<Error> {
  if (detectEncoding(path) !== "utf-8")
    return new Error(`${path} is not valid UTF-16. Save it as UTF-8.`);
  let number = 0;
  const invalid: { readonly number: number; readonly bytes: Buffer }[] = [];
  const input = createReadStream(path, "latin1");
  for await (const line of createInterface({ input, crlfDelay: Infinity })) {
    number += 1;
    const bytes = Buffer.from(line, "latin1");
    if (!isUtf8(bytes)) invalid.push({ number, bytes });
    if (invalid.length === SAMPLE_LINES) break;
  }
  input.destroy();
  const guess = describeEncoding(invalid.map(({ bytes }) => bytes));
  return new Error(
    `${path}, line ${invalid[0]?.number}: this is not UTF-8. ${guess} Save the file as UTF-8; in Excel that is "CSV UTF-8". Nothing was imported.`,
  );
}

const JSON_LINES_HINT = "An import needs one JSON object per line";

/**
 * Detects an unsupported format from a file's first line. Returns an explanation to print after the file name, or null
 * if the file may be JSON Lines.
 */
export function detectOtherFormat(line: string, isJson: boolean): string | null {
  const start = line.trim();
  if (start.startsWith("["))
    return `is a JSON array. ${JSON_LINES_HINT}: convert it with jq -c '.[]' FILE.`;
  if (isJson) return null;
  if (start === "{") return `is pretty-printed JSON. ${JSON_LINES_HINT}: jq -c . FILE writes that.`;
  if (start.startsWith("{") || !/[,;\t]/.test(start)) return null;
  return `is CSV. ${JSON_LINES_HINT}. Only a board can be CSV: use --pattern leaderboard --board NAME.`;
}
