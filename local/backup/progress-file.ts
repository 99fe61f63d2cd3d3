/**
 * @module
 * Records the progress of an export or import in `<file>.progress`. After an interruption, even `kill -9`, the same
 * command resumes from there. The file is deleted at the end.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import * as z from "zod";
import { hash32 } from "../../shared/kernel/encoding/hash32.ts";

const position = {
  records: z.int().nonnegative(),
  /** Of an export: the length of the file with these records. */
  bytes: z.int().nonnegative(),
};

const progress = z.object({
  /** What is copied, and from or to where. Another copy begins anew. */
  copy: z.string(),
  ...position,
  /** Of an export: where the last lines begin that belong together. */
  start: z.object(position).optional(),
  /** Of an export: the `cursor` of the next page. Of an import: how many lines are done. */
  next: z.string(),
  /** Of an import: a hash of these lines. Another file under the same name is imported from its beginning. */
  hash: z.int().optional(),
});

export type Progress = z.infer<typeof progress>;

/** Names a copy. One with another API key is another copy, because keys can have different data. */
export const copyName = (key: string, ...parts: readonly string[]): string =>
  [...parts, hash32(key)].join(" ");

const pathOf = (file: string): string => `${file}.progress`;

/** `null`: there is none for this copy. */
export function readProgress(file: string, copy: string): Progress | null {
  let json: unknown;
  try {
    json = JSON.parse(readFileSync(pathOf(file), "utf8"));
  } catch {
    return null;
  }
  const parsed = progress.safeParse(json);
  return parsed.success && parsed.data.copy === copy ? parsed.data : null;
}

/** Replaces it in one step. */
export function writeProgress(file: string, value: Progress): void {
  const draft = `${pathOf(file)}.${process.pid}`;
  writeFileSync(draft, `${JSON.stringify(value)}\n`);
  renameSync(draft, pathOf(file));
}

export const deleteProgress = (file: string): void => rmSync(pathOf(file), { force: true });
