/**
 * @module
 * A replacement for k6 in tests of the lab. It sends the service no request: it reads its task, and writes the lines of a
 * journey with correct responses. `FAKE_K6` selects what goes wrong.
 *
 * | `FAKE_K6` | |
 * |---|---|
 * | `wrong` | one response of each load or slice is wrong |
 * | `goes-back` | a read returns an older version than an earlier read, while the write is still in progress |
 * | `no-ranks` | no request reads a rank, which the leaderboard's journey requires as evidence |
 * | `error-page` | request 7 gets an error page, and the verification fails unless it is told so |
 * | `loses-data` | the same, but the verification always fails |
 * | `daily-limit` | a load that is heavier than the light tier reaches Cloudflare's daily limit after 120 requests |
 * | `fails` | exits immediately, without a request |
 * | `throws` | each load's iteration throws, after which k6 still exits with 0 |
 * | `quits` | each load ends before its first request, with only k6's own log line and the exit code 0 |
 * | `hangs` | from the second session on, no load ends; its pid is in `FAKE_K6_PID`, and a file beside it shows the clean-up |
 *
 * If `FAKE_K6_MEETING` names a folder, a load's first turn lasts until a second load has begun its own.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import {
  EDGE_ERROR,
  exceptionLine,
  findingLine,
  type Observation,
  refusalLine,
  requestLine,
  unmeasuredHistoryLine,
} from "../protocol/k6-output.ts";
import { type Schedule, type Task, TURN } from "../protocol/tasks.ts";

const VERSION = "k6 v1.8.1 (stand-in)";
/** Every load takes the same time. */
const LOAD_MS = 100;
const SLICE_MS = 5;
/** What callers that send as fast as they can get through in that time. */
const LOAD_REQUESTS_MAX = 1_000;

type Slice = Pick<Schedule, "first" | "requests">;

const { FAKE_K6, FAKE_K6_PID = "", KV_LAB_TASK = "", KV_LAB_RUN = "" } = process.env;
const { FAKE_K6_MEETING } = process.env;
const ERROR_PAGE_INDEX = FAKE_K6 === "error-page" || FAKE_K6 === "loses-data" ? 7 : undefined;
const DAILY_LIMIT = 120;

const [command, ...args] = process.argv.slice(2);
if (command === "version") process.stdout.write(`${VERSION}\n`);
else {
  const lines = await carryOut(JSON.parse(readFileSync(KV_LAB_TASK, "utf8")));
  writeFileSync(args[args.indexOf("--console-output") + 1] ?? "", `${lines.join("\n")}\n`);
}

async function carryOut(task: Task): Promise<string[]> {
  if (FAKE_K6 === "fails") {
    process.stderr.write("could not open /a/private/path\n");
    process.exit(1);
  }
  const hangs = FAKE_K6 === "hangs" && !KV_LAB_RUN.endsWith("-0");
  switch (task.kind) {
    case "setup":
      return [
        unmeasuredHistoryLine(Date.now(), FAKE_K6 === "goes-back" ? [observation("write", 1)] : []),
      ];
    case "verify": {
      const isLost = FAKE_K6 === "loses-data" || task.unknown?.[0] !== ERROR_PAGE_INDEX;
      const violations = isLost ? ["a write is missing"] : [];
      return [findingLine({ name: "everything is there", checked: 1, violations })];
    }
    case "clean-up":
      if (hangs) writeFileSync(`${FAKE_K6_PID}.cleaned`, "");
      return [];
    case "load":
      if (FAKE_K6 === "quits") {
        process.stderr.write("TypeError: held is undefined\n");
        return [];
      }
      if (FAKE_K6 === "throws") return [exceptionLine(new TypeError("held is undefined"))];
      if (hangs && !existsSync(FAKE_K6_PID)) writeFileSync(FAKE_K6_PID, String(process.pid));
      await sleep(hangs ? 1e9 : 0);
      if (task.load.turnUrl !== undefined) return takeTurns(task.load);
      return sendSlice(task.load.perSecond === null ? withinTime(task.load) : task.load, LOAD_MS);
  }
}

function withinTime({ first, requests }: Slice): Slice {
  return { first, requests: Math.min(requests, LOAD_REQUESTS_MAX) };
}

async function sendSlice(slice: Slice, durationMs: number): Promise<string[]> {
  const startMs = Date.now();
  await sleep(durationMs + 1);
  return requestLines(slice, startMs, durationMs);
}

async function takeTurns({ turnUrl, first, requests }: Schedule): Promise<string[]> {
  const lines: string[] = [];
  for (;;) {
    const sent = lines.length;
    const response = await fetch(`${turnUrl}?sent=${sent}&last=${sent === requests}`);
    const granted = Math.min(Number(await response.text()), requests - sent);
    if (granted === TURN.end) return lines;
    if (FAKE_K6 === "daily-limit" && requests > 1_000 && sent > DAILY_LIMIT) {
      const refused = lines
        .slice(DAILY_LIMIT)
        .map((line) => line.replace(",0,200,,", ",0,429,daily_limit,"));
      return [...lines.slice(0, DAILY_LIMIT), refusalLine("daily_limit"), ...refused];
    }
    if (FAKE_K6_MEETING && sent === 0 && granted > 0) await meet(FAKE_K6_MEETING);
    lines.push(...(await sendSlice({ first: first + sent, requests: granted }, SLICE_MS)));
  }
}

async function meet(folder: string): Promise<void> {
  writeFileSync(`${folder}/${KV_LAB_RUN}`, "");
  while (readdirSync(folder).length < 2) await sleep(SLICE_MS);
}

/** Sequential requests of equal duration. */
function requestLines({ first, requests }: Slice, startMs: number, durationMs: number): string[] {
  return Array.from({ length: requests }, (_, place) => {
    const [from, to] = [place, place + 1].map((at) => Math.floor((at * durationMs) / requests));
    const index = first + place;
    return requestLine({
      index,
      startMs: startMs + (from ?? 0),
      elapsedMs: (to ?? 0) - (from ?? 0),
      durationUs: Math.round((durationMs * 1_000) / requests),
      operation: 0,
      status: 200,
      error: FAKE_K6 === "wrong" && place === 7 ? "wrong_score" : null,
      ...(index === ERROR_PAGE_INDEX && { status: 502, error: EDGE_ERROR }),
      trips: 1,
      storeRequests: 1,
      objectTrips: 1,
      history: seen(index),
      event: FAKE_K6 === "no-ranks" || index % 2 === 0 ? "raised" : "ranked",
    });
  });
}

/** Version 2 is read, then 1, and only then 2 is acknowledged: no read is older than an acknowledged write. */
function seen(index: number): Observation[] {
  if (FAKE_K6 !== "goes-back") return [];
  if (index === 0) return [observation("read", 2)];
  if (index === 500) return [observation("read", 1)];
  return index === 999 ? [observation("write", 2)] : [];
}

function observation(kind: Observation["kind"], version: number): Observation {
  return { kind, key: "k", version, token: version };
}
