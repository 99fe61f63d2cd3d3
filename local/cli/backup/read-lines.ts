/**
 * @module
 * Streams the lines of a text file that may not fit into memory. Lines end with LF, CRLF or CR. `node:readline` would also
 * split at U+2028, which JSON strings may contain.
 */
import { createReadStream, existsSync, statSync } from "node:fs";
import { createDecoder, toReadError } from "../../command-support/text-file.ts";

/** More than twice the longest record: a value of the largest size, with every byte escaped as `\u0000`. */
export const LINE_CHARACTERS_MAX = 4_000_000;

/**
 * Throws an error with a user-facing message if the file does not exist, is not text, or has a line that is too long.
 *
 * @param charactersMax `Infinity` for a file that `export` wrote, because SQL can make an item of any size
 */
export async function* readLines(path: string, charactersMax?: number): AsyncGenerator<string> {
  for await (const lines of readLineBatches(path, charactersMax))
    for (const line of lines) yield line;
}

/** Like `readLines`, but yields all the lines that end in one chunk of the file together. */
export async function* readLineBatches(
  path: string,
  charactersMax: number = LINE_CHARACTERS_MAX,
): AsyncGenerator<string[]> {
  const decode = createDecoder(path);
  let finishedLines = 0;
  let unfinished = "";
  let endedWithCr = false;
  for await (const chunk of readChunks(path)) {
    const text = decode(chunk);
    const lines = text.slice(endedWithCr && text.startsWith("\n") ? 1 : 0).split(/\r\n?|\n/);
    endedWithCr = text.endsWith("\r");
    lines[0] = unfinished + lines[0];
    if (lines[0].length > charactersMax) {
      throw new Error(
        `${path}, line ${finishedLines + 1}: the line has more than ${charactersMax.toLocaleString("en-US")} characters. Put each record on its own line. For a JSON array, jq -c '.[]' FILE does that.`,
      );
    }
    unfinished = lines.pop() ?? "";
    finishedLines += lines.length;
    yield lines;
  }
  unfinished += decode();
  if (unfinished !== "") yield [unfinished];
}

async function* readChunks(path: string): AsyncGenerator<Uint8Array> {
  if (existsSync(path) && !statSync(path).isFile()) {
    throw new Error(
      statSync(path).isDirectory()
        ? `${path} is a folder. Pass the path of a file, or restore a backup with --all.`
        : `${path} is a pipe or a device. An import reads its input twice, to validate it first, so save it as a regular file.`,
    );
  }
  try {
    yield* createReadStream(path);
  } catch (error) {
    throw toReadError(path, error);
  }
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
