/**
 * @module
 * The interface between export/import and a pattern: how its data becomes lines, and how they are written back.
 * `patterns/` has one adapter per pattern.
 */
import type { Client, Problem } from "../../shared/client/index.ts";

export interface Copied<Entry> {
  /** @param cursor empty for the first page */
  read(cursor: string): Promise<Page>;
  /** An export goes on, and its file has this line already. */
  resume?(line: string): void;
  /** The entry in a line, or what is wrong with it, as a sentence without its full stop. */
  parse(json: unknown, line: string): Entry | string;
  /** Instead of the lines of the file as they are. */
  linesOf?(file: string): AsyncIterable<string>;
  /**
   * By which a repeated copy compares file and service: the same name is the same record. Null for one whose time is over.
   * Default: the whole entry is its name.
   */
  identify?(entry: Entry): readonly [name: string, content: string] | null;
  /**
   * Gets every line before the first is written, for what only the service knows. Writes nothing.
   *
   * @throws EntryRefused, ServiceFailed
   */
  check?(line: Line<Entry>): Promise<void>;
  /** False: an import that is interrupted goes on before `entry`, not after it. */
  mayPart?(entry: Entry, next: Entry): boolean;
  /**
   * Writes entries that follow each other in the file. Returns how many are left out, because their time is over.
   *
   * @throws EntryRefused, ServiceFailed
   */
  write(lines: readonly Line<Entry>[]): Promise<number>;
}

/** What is copied of a pattern, and how. */
export interface Part {
  /** Only what has a name that begins with this. */
  readonly prefix: string;
  /** Of `--all`: its import adds what is lost, and keeps what was written since. */
  readonly isBackup?: boolean;
  /** When the backup was made, if it is from a version that did not record the resets of boards. */
  readonly legacyBackupAtMs?: number | undefined;
  /** Tells users what was done otherwise than the file says. */
  readonly say?: (sentence: string) => void;
}

export interface Page {
  /** Without line breaks. */
  readonly lines: readonly string[];
  /** The `cursor` of the next page; `null` after the last one. */
  readonly next: string | null;
  /** These lines and the following ones belong together, until a page says so again. */
  readonly isStart?: boolean;
  /** The lines since the last start are no longer true, and are removed from the file. */
  readonly isVoid?: boolean;
}

export interface Line<Entry> {
  /** Counted from 1. */
  readonly number: number;
  readonly entry: Entry;
}

/** The service does not answer, or refuses all calls. The message is for users. */
export class ServiceFailed extends Error {
  override readonly name = "ServiceFailed";
  /** The same call may succeed later. */
  readonly isPassing: boolean;
  readonly code: string;
  readonly missingSetting: string | undefined;

  constructor(error: ServiceResult["error"]) {
    super(error?.detail);
    this.isPassing = error?.retryable ?? false;
    this.code = error?.code ?? "";
    this.missingSetting = error?.missingSetting;
  }
}

/** The service does not take one entry. The message says why. */
export class EntryRefused extends Error {
  override readonly name = "EntryRefused";
  readonly line: number;

  constructor({ number }: Pick<Line<unknown>, "number">, why: string) {
    super(why);
    this.line = number;
  }
}

/** What an answer of the service says of a problem. */
export interface ServiceResult {
  readonly error?:
    | Pick<Problem, "code" | "status" | "detail" | "errors" | "retryable" | "missingSetting">
    | undefined;
}

/** These concern what was sent, not the service: a name, a size, or what is there already. */
const STATUSES_OF_ENTRY: readonly number[] = [400, 404, 409, 413, 422];

/** The service is of a version that does not have the endpoint. */
export const isTooOld = (error: { readonly code: string } | undefined): boolean =>
  error?.code === "no_such_endpoint";

/** Why the service refuses what was sent; `null` if there was no problem. @throws ServiceFailed */
export function refusalOf(error: ServiceResult["error"]): string | null {
  if (error === undefined) return null;
  if (STATUSES_OF_ENTRY.includes(error.status) && !isTooOld(error)) return error.detail;
  throw new ServiceFailed(error);
}

/** What is stored; null if there is nothing of this name. Only a backup needs a key that may read. @throws ServiceFailed */
export function storedIn<Data>(
  answer: ServiceResult & { readonly data?: Data | undefined },
  { isBackup }: Part,
): Data | null {
  if (answer.error?.code === "missing_scope" && !isBackup) return null;
  return refusalOf(answer.error) === null ? (answer.data ?? null) : null;
}

/** Asks whether an operation would take this body. An earlier version cannot tell. @throws EntryRefused, ServiceFailed */
export async function validate(
  client: Client,
  line: Line<unknown>,
  { operation, body }: { readonly operation: string; readonly body: object },
): Promise<void> {
  const query = { operation, body: JSON.stringify(body) };
  const { error } = await client.request("GET /validate", { query });
  const refusal = isTooOld(error) ? null : refusalOf(error);
  if (refusal === null) return;
  // All of them: an unknown field is often the missing one, misspelled.
  const faults = error?.errors?.map(
    ({ at, message }) => `${at.replace(/^body$/, "It").replace("body.", "")} ${message}.`,
  );
  throw new EntryRefused(line, faults?.join(" ") ?? refusal);
}

/** The first of these fields that has another value, as a sentence; null if there is none. */
export function differenceOf(
  thing: string,
  fields: readonly string[],
  { stored, wanted }: Readonly<Record<"stored" | "wanted", object>>,
): string | null {
  const text = (of: object, field: string) => JSON.stringify(Reflect.get(of, field));
  const field = fields.find((one) => text(stored, one) !== text(wanted, one));
  if (field === undefined) return null;
  return `${thing} already exists with ${field} ${text(stored, field)} instead of ${text(wanted, field)}, which cannot be changed.`;
}

/** Ends a notice that a backup did not overwrite something. */
export const HOW_TO_REPLACE = "To replace them, import their file without --all.";

/** Like `refusalOf`, for a write with `If-None-Match`. A record that already exists is no error, but the user is told. */
export function refusalUnlessPresent(
  error: ServiceResult["error"],
  records: string,
  { say }: Part,
): string | null {
  if (error?.code !== "precondition_failed") return refusalOf(error);
  say?.(`Some ${records} already exist, and keep their current values. ${HOW_TO_REPLACE}`);
  return null;
}

interface Revised {
  readonly definitionRevision?: number | undefined;
}

/** Whether a program has raised the revision of a policy or a group since the backup. Programs begin with 1. */
export const isRaised = (stored: Revised | null, line: Revised): boolean =>
  (stored?.definitionRevision ?? 0) > (line.definitionRevision ?? 1);

/**
 * Writes a policy or a group; returns what `refusalOf` does. The first call has no revision, because an import replaces what
 * is there. The second one raises the stored revision.
 */
export async function putDefinition(
  revision: number | undefined,
  put: (query: { readonly revision?: number }) => Promise<ServiceResult>,
): Promise<string | null> {
  const refusal = refusalOf((await put({})).error);
  if (refusal !== null || revision === undefined) return refusal;
  return refusalOf((await put({ revision })).error);
}

const CALLS_MAX = 16;

/** Writes entries that are independent of each other, several at once. Of those with one name the last counts. */
export async function writeEach<Entry>(
  lines: readonly Line<Entry>[],
  nameOf: (entry: Entry) => string,
  write: (entry: Entry) => Promise<string | null>,
): Promise<void> {
  const waiting = [...new Map(lines.map((line) => [nameOf(line.entry), line])).values()];
  const work = async () => {
    for (let line = waiting.shift(); line !== undefined; line = waiting.shift()) {
      const refusal = await write(line.entry);
      if (refusal === null) continue;
      waiting.length = 0;
      throw new EntryRefused(line, refusal);
    }
  };
  await Promise.all(Array.from({ length: CALLS_MAX }, work));
}
