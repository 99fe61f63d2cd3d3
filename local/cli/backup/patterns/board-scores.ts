/**
 * @module
 * Imports scores into a ranking.
 *
 * A restore merges the backup's scores with any scores submitted since the data was lost. It follows the board's mode,
 * as if the backup's scores had been submitted first.
 *
 * On an `increment` board that merge is not idempotent, so each batch has an idempotency key derived from its position
 * in the ranking. The service retains those keys for a day. The backup's scores are therefore added only if the board
 * was created or reset within that time. On an older board, each member keeps the better of the two scores.
 */

import { WriteInDoubt } from "../../../../shared/client/call/write-in-doubt.ts";
import { clock } from "../../../../shared/client/platform/platform.ts";
import {
  type AdapterOptions,
  EntryRejectedError,
  getRejection,
  getStored,
  type Line,
  type ServiceResult,
} from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { getResetTime, type WINDOWS } from "./board-pages.ts";

/** Maximum number of entries per restore call. */
const BATCH_SIZE = 100;
const ADD_MODE_AGE_MS_MAX = 23 * 3_600_000;

export interface Score {
  readonly board: string;
  readonly member: string;
  readonly score: number;
  readonly metadata?: unknown;
  readonly window?: (typeof WINDOWS)[number] | undefined;
  readonly endsAt?: string | undefined;
}

/** When the backed-up board was created and last reset. */
export interface BoardHistory {
  readonly createdAt?: number | undefined;
  /** Absent if the board had never been reset. */
  readonly resetAt?: number | undefined;
}

interface RankingImport {
  mode: "set" | "keep" | "best" | "add";
  /** The number of entries sent so far. */
  sent: number;
  readonly isSum: boolean;
  /**
   * The earliest time, by `clock`, at which another import may have added the next batch. With it, the client stops after a
   * long sleep, instead of sending a batch whose key may have expired.
   */
  doubtSinceMs?: number;
}

/**
 * Creates a function that writes the entries of one ranking, in order. The function returns how many entries it skipped
 * because their ranking no longer exists.
 */
export function createScoreWriter(client: TargetClient, adapterOptions: AdapterOptions) {
  const rankings = new Map<string, RankingImport>();
  return async (lines: readonly Line<Score>[], original: BoardHistory = {}): Promise<number> => {
    const [first] = lines;
    if (first === undefined) return 0;
    const { board, window = "all", endsAt } = first.entry;
    const name = `${window}-${endsAt ? Date.parse(endsAt) : 0}`;
    const ranking =
      rankings.get(`${board} ${name}`) ??
      (await startRankingImport(client, board, { ...adapterOptions, original }));
    rankings.set(`${board} ${name}`, ranking);
    for (let at = 0; at < lines.length; at += BATCH_SIZE) {
      const batch = lines.slice(at, at + BATCH_SIZE);
      const { mode, sent, isSum, doubtSinceMs } = ranking;
      const requestId = `${name}-${sent}`;
      const sentAtMs = clock();
      let { error, isReplay } = await sendBatch(
        client,
        batch,
        mode === "set" ? {} : { mode, ...(mode === "add" && { requestId, doubtSinceMs }) },
      );
      // Batches are added in order, so if this one is new, nobody had added the rest when it was sent.
      if (!isReplay) ranking.doubtSinceMs = sentAtMs;
      if (error?.code === "idempotency_mismatch") {
        adapterOptions.log?.(
          `The board ${board} has already received a different import. For each member, the better score is kept.`,
        );
        ranking.mode = "best";
        ({ error } = await sendBatch(client, batch, { mode: "best" }));
      }
      if (isReplay) {
        // An earlier import has added this batch, but members may have been removed since.
        adapterOptions.log?.(
          `The board ${board} already has this backup's scores. Only missing members are restored.`,
        );
        ({ error } = await sendBatch(client, batch, { mode: "keep" }));
      }
      if (error?.code === "no_such_period") return lines.length;
      if (error?.code === "no_such_window" && adapterOptions.isBackup) return lines.length;
      const reason = getRejection(error);
      if (reason !== null)
        throw new EntryRejectedError(batch[getRejectedIndex(error)] ?? first, reason);
      if (mode === "set" && isSum && sent === 0) await useUpKey(client, first, requestId);
      ranking.sent += batch.length;
    }
    return 0;
  };
}

/** Uses up the first batch's idempotency key, so that a later restore cannot add a backup on top of the imported scores. */
async function useUpKey(client: TargetClient, first: Line<Score>, requestId: string) {
  const { error } = await sendBatch(client, [first, first], { mode: "keep", requestId });
  // The key is already used up, or the ranking has expired.
  if (["idempotency_mismatch", "no_such_period"].includes(`${error?.code}`)) return;
  const reason = getRejection(error);
  if (reason !== null) throw new EntryRejectedError(first, reason);
}

async function startRankingImport(
  client: TargetClient,
  board: string,
  adapterOptions: AdapterOptions & { readonly original: BoardHistory },
): Promise<RankingImport> {
  const { isBackup, original, backupAtMs = 0, recordsResets = true, log } = adapterOptions;
  const stored = getStored(
    await client.request("GET /leaderboard/boards/{board}", { path: { board } }),
    adapterOptions,
  );
  const ranking = { sent: 0, isSum: stored?.mode === "increment" };
  if (!isBackup || stored === null) return { ...ranking, mode: "set" };
  if (stored.mode === "best") return { ...ranking, mode: "best" };
  const resetAt = getResetTime(stored);
  const emptiedAt = resetAt ?? stored.createdAt;
  const { createdAt = stored.createdAt } = original;
  // If the backup does not record resets, any reset before its creation counts as part of it.
  const knownResetAt = original.resetAt ?? (recordsResets ? 0 : backupAtMs);
  const wasEmptied = stored.createdAt !== createdAt || (resetAt ?? 0) > knownResetAt;
  if (stored.mode === "set" || !wasEmptied) return { ...ranking, mode: "keep" };
  const how = resetAt === undefined ? "created again" : "reset";
  if (Date.now() >= emptiedAt + ADD_MODE_AGE_MS_MAX) {
    log?.(
      `The board ${board} was ${how} more than 23 hours ago. For each member, the better score is kept instead of the sum.`,
    );
    return { ...ranking, mode: "best" };
  }
  if (how === "reset")
    log?.(
      `The board ${board} was reset after the backup. The backup's scores are added to it, once.`,
    );
  return { ...ranking, mode: "add", doubtSinceMs: clock() - (Date.now() - emptiedAt) };
}

interface BatchOptions {
  readonly doubtSinceMs?: number | undefined;
  readonly mode?: RankingImport["mode"];
  readonly requestId?: string;
}

async function sendBatch(
  client: TargetClient,
  batch: readonly Line<Score>[],
  { doubtSinceMs, ...how }: BatchOptions,
): Promise<ServiceResult & { readonly isReplay: boolean }> {
  const { board = "", window, endsAt } = batch[0]?.entry ?? {};
  const period = window && endsAt ? { window, endsAt: Date.parse(endsAt) } : {};
  const scores = batch.map(({ entry: { member, score, metadata } }) => ({
    member,
    score,
    ...(metadata === undefined ? {} : { metadata }),
  }));
  const writeInDoubt = new WriteInDoubt(doubtSinceMs);
  const input = { path: { board }, body: { scores, ...period, ...how }, writeInDoubt };
  const { error, response } = await client.request(
    "POST /leaderboard/boards/{board}/restore",
    input,
  );
  return { error, isReplay: response?.headers.get("Idempotency-Replayed") === "true" };
}

/** Returns the index of the rejected score in its batch. */
function getRejectedIndex(
  error: { readonly errors?: readonly { readonly at: string }[] } | undefined,
) {
  return Number(/^body\.scores\.(\d+)/.exec(error?.errors?.[0]?.at ?? "")?.[1] ?? 0);
}
