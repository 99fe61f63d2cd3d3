/**
 * @module
 * Records the progress of an export or import in `<file>.progress`. After an interruption, even `kill -9`, the same
 * command resumes from there. The file is deleted at the end.
 */
import { renameSync, rmSync, writeFileSync } from "node:fs";
import * as z from "zod";
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { tryReadJson } from "../../command-support/state-file.ts";

const position = {
  records: z.int().nonnegative(),
  /** Export only: the size of the file after these records. */
  bytes: z.int().nonnegative(),
};

const progress = z.object({
  /** Identifies the data and the service. A transfer with a different value starts over. */
  copy: z.string(),
  ...position,
  /** Export only: where the current section of related lines starts. */
  start: z.object(position).optional(),
  /** Export only: the checksum of these records. */
  sha256: z.string().optional(),
  /** Export only: what these records may lack. */
  gaps: z.array(z.string()).optional(),
  /** For an export, the `cursor` of the next page. For an import, the number of finished lines. */
  next: z.string(),
  /** Import only: a hash of the finished lines. A different file with the same name is imported from the start. */
  hash: z.int().optional(),
});

export type Progress = z.infer<typeof progress>;

/** Builds the ID of a transfer. It includes a hash of the API key, because different keys can see different data. */
export const buildTransferId = (key: string, ...parts: readonly string[]): string =>
  [...parts, hash32(key)].join(" ");

export const getProgressPath = (file: string): string => `${file}.progress`;

/** Returns `null` if no progress is recorded for this transfer. */
export function readProgress(file: string, copy: string): Progress | null {
  const parsed = progress.safeParse(tryReadJson(getProgressPath(file)));
  return parsed.success && parsed.data.copy === copy ? parsed.data : null;
}

/** Replaces the progress file atomically. */
export function writeProgress(file: string, value: Progress): void {
  const tempPath = `${getProgressPath(file)}.${process.pid}`;
  writeFileSync(tempPath, `${JSON.stringify(value)}\n`);
  renameSync(tempPath, getProgressPath(file));
}

export const deleteProgress = (file: string): void =>
  rmSync(getProgressPath(file), { force: true });
