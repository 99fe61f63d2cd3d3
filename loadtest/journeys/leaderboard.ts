/**
 * @module
 * Leaderboards under load: half submits, half reads, on 1,000 members, a few of them hot. The content of every reply is
 * checked. After the load both boards must show exactly the result of all submits.
 */
import { boardCalls, type Call } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Finding, Observation } from "../protocol/k6-output.ts";
import type { Client } from "./lib/client.ts";
import {
  checkResponse,
  type Fields,
  finding,
  isObject,
  type ResponseCheck,
  range,
  requireStatus,
  toObservation,
} from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Run } from "./lib/journey.ts";
import {
  BOARDS,
  type BoardEntry,
  type BoardId,
  boardViolations,
  finalScores,
  findOrderViolation,
  MEMBER_COUNT,
  memberName,
  type PlannedRequest,
  parseMemberIndex,
  planRequest,
  possibleScores,
} from "./models/rankings.ts";

export const meta = {
  pattern: "leaderboard",
  workload:
    "50% submits, 25% reads of the top ten, 15% of one rank, 10% of the eleven ranks around a member; 1,000 members chosen by Zipf 0.99; two boards, one for the best score and one for the sum",
  verifies:
    "both boards equal the sorted result of all submits, ties included; no submit is lost or counted twice, and no read shows an older score than one that was read or acknowledged before",
  consistency: "linearizable",
  operations: [
    { id: "submit", label: "Submit a score", kind: "write", share: 0.5, storeCommands: 10 },
    { id: "top", label: "Top ten", kind: "read", share: 0.25, storeCommands: 4 },
    { id: "rank", label: "Rank of a member", kind: "read", share: 0.15, storeCommands: 5 },
    { id: "around", label: "Around a member", kind: "read", share: 0.1, storeCommands: 6 },
  ],
  evidence: [
    { id: "raised", label: "submits that raised a score", required: "always" },
    { id: "ranked", label: "reads of a member's rank", required: "always" },
  ],
  needsAdmin: true,
  overheadRequests: 60,
  overheadCommands: 12_000,
} as const satisfies JourneyMeta;

const SHARES = meta.operations.map((operation) => operation.share);
const [SUBMIT, TOP, RANK, AROUND] = [0, 1, 2, 3] as const;

const TOP_LIMIT = 10;
const RADIUS = 5;
const BATCH_SIZE = 100;
const RANGE_PAGE_SIZE = 250;

const callsFor = (run: Run, board: BoardId, member = "") =>
  boardCalls(`lab-${run.id}-${board}`, member);

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: prepare,
  request,
  verify,
  cleanUp: (service, run) => service.sendAll(BOARDS.map((board) => callsFor(run, board).delete())),
});

/** Returns all member names, split into batches that fit in one request. */
const batches = (): string[][] =>
  range(MEMBER_COUNT / BATCH_SIZE).map((batch) =>
    range(BATCH_SIZE).map((at) => memberName(batch * BATCH_SIZE + at)),
  );

function prepare(service: Client, run: Run): Observation[] {
  return BOARDS.flatMap((board) => {
    const { create, submitAll } = callsFor(run, board);
    const [created] = service.sendAll([
      board === "best"
        ? create({ order: "desc", mode: "best", tie: "member" })
        : create({ order: "desc", mode: "increment", tie: "earliest" }),
    ]);
    requireStatus(created, [200, 201], `creating board ${board}`);
    const fills = batches().map((members, batch) => ({
      ...submitAll({ scores: members.map((member) => ({ member, score: 0 })) }),
      idempotencyKey: `lab-${run.id}-${board}-fill-${batch}`,
    }));
    for (const reply of service.sendAll(fills))
      requireStatus(reply, [200], `filling board ${board}`);
    return range(MEMBER_COUNT).map((member) => observation("write", board, member, 0));
  });
}

function request(service: Client, run: Run, index: number) {
  const plannedStep = planRequest(run.seed, index, SHARES);
  const { operation } = plannedStep;
  const checkBody = operation === SUBMIT ? checkSubmit : operation === RANK ? checkRank : checkPage;
  const reply = service.send(buildCall(run, plannedStep, index));
  const outcome = {
    operation,
    ...checkResponse(reply, [200], (body) => checkBody(plannedStep, body)),
  };
  if (outcome.violation === null || operation !== SUBMIT) return outcome;
  return { ...outcome, attempted: observation("write", plannedStep.board, plannedStep.member, 0) };
}

function buildCall(
  run: Run,
  { operation, board, member, score }: PlannedRequest,
  index: number,
): Call {
  const name = memberName(member);
  const { submit, top, rank, around } = callsFor(run, board, name);
  if (operation === TOP) return top({ limit: TOP_LIMIT });
  if (operation === RANK) return rank();
  if (operation === AROUND) return around({ radius: RADIUS });
  return { ...submit({ member: name, score }), idempotencyKey: `lab-${run.id}-${index}` };
}

function checkSubmit({ board, member, score }: PlannedRequest, body: Fields): ResponseCheck {
  const { applied, previous, score: newScore, rank, total } = body;
  if (typeof previous !== "number" || typeof newScore !== "number") {
    return { violation: "wrong_answer: the previous or the current score is missing" };
  }
  const expected = board === "best" ? Math.max(previous, score) : previous + score;
  if (newScore !== expected)
    return { violation: `wrong_score: ${newScore} instead of ${expected}` };
  if (applied !== newScore > previous) return { violation: `wrong_answer: applied is ${applied}` };
  const rankError = findRankError(rank, total);
  // A submit that changes nothing returns the current score, so it counts as a read.
  const kind = newScore > previous ? "write" : "read";
  return {
    violation: rankError,
    history: [observation(kind, board, member, newScore)],
    event: applied ? "raised" : undefined,
  };
}

function checkRank({ board, member }: PlannedRequest, body: Fields): ResponseCheck {
  const { member: name, score, rank, total } = body;
  if (name !== memberName(member))
    return { violation: "wrong_member: the response is about another member" };
  if (typeof score !== "number") return { violation: "wrong_answer: the score is missing" };
  return {
    violation: findRankError(rank, total),
    history: [observation("read", board, member, score)],
    event: "ranked",
  };
}

function checkPage({ operation, board, member }: PlannedRequest, body: Fields): ResponseCheck {
  const entries = parseEntries(body);
  const first = entries?.[0];
  if (!entries || !first) return { violation: "wrong_answer: there are no entries" };
  const history = entries.map((entry) =>
    observation("read", board, parseMemberIndex(entry.member), entry.score),
  );
  const [lengthMin, lengthMax] =
    operation === TOP ? [TOP_LIMIT, TOP_LIMIT] : [RADIUS + 1, 2 * RADIUS + 1];
  if (entries.length < lengthMin || entries.length > lengthMax) {
    return { violation: `wrong_page: ${entries.length} entries`, history };
  }
  if (operation === TOP && first.rank !== 1)
    return { violation: "wrong_page: it does not start with rank 1", history };
  const orderViolation = findOrderViolation(entries, first.rank);
  if (orderViolation !== null) return { violation: `wrong_order: ${orderViolation}`, history };
  if (operation === AROUND && !entries.some((entry) => entry.member === memberName(member))) {
    return { violation: "wrong_page: the member is not among those around it", history };
  }
  return { violation: findRankError(1, body["total"]), history };
}

function findRankError(rank: unknown, total: unknown): string | null {
  if (total !== MEMBER_COUNT) return `wrong_total: ${total} instead of ${MEMBER_COUNT}`;
  const isInRange = typeof rank === "number" && rank >= 1 && rank <= MEMBER_COUNT;
  return isInRange ? null : `wrong_rank: ${rank}`;
}

function verify(service: Client, run: FinishedRun) {
  const known = run.indexes.filter((index) => !run.unknown.has(index));
  const expected = finalScores(run.seed, known, SHARES, SUBMIT);
  const unknownSubmits = [...run.unknown]
    .map((index) => planRequest(run.seed, index, SHARES))
    .filter(({ operation }) => operation === SUBMIT);
  const findings: Finding[] = [];
  const final: Observation[] = [];
  for (const board of BOARDS) {
    const entries = readWholeBoard(service, run, board);
    const scores = expected[board];
    for (const entry of entries) {
      const member = parseMemberIndex(entry.member);
      final.push(observation("read", board, member, entry.score));
      const submits = unknownSubmits
        .filter((one) => one.board === board && one.member === member)
        .map(({ score }) => score);
      if (possibleScores(board, scores[member] ?? Number.NaN, submits).has(entry.score))
        scores[member] = entry.score;
    }
    const violations = [
      ...boardViolations({ scores, entries, tiesByName: board === "best" }),
      ...rankViolations(service, run, board, entries),
    ];
    findings.push(
      finding(
        `the ${board} board equals the sorted result of all submits`,
        MEMBER_COUNT,
        violations,
      ),
    );
  }
  return { findings, final };
}

function readWholeBoard(service: Client, run: Run, board: BoardId): BoardEntry[] {
  const pages = range(MEMBER_COUNT / RANGE_PAGE_SIZE).map((page) =>
    callsFor(run, board).range({
      from: page * RANGE_PAGE_SIZE + 1,
      to: (page + 1) * RANGE_PAGE_SIZE,
    }),
  );
  return service.sendAll(pages).flatMap((reply) => parseEntries(reply.json()) ?? []);
}

/** Checks that each member's rank, looked up by name, equals its position on the board. */
function rankViolations(
  service: Client,
  run: Run,
  board: BoardId,
  entries: readonly BoardEntry[],
): string[] {
  const rankByMember = new Map(entries.map((entry) => [entry.member, entry.rank]));
  const calls = batches().map((members) => callsFor(run, board).ranks({ members }));
  return service.sendAll(calls).flatMap((reply) => {
    const ranked = parseEntries(reply.json());
    if (!ranked) return [`the request for ranks failed with status ${reply.status}`];
    return ranked
      .filter((entry) => entry.rank !== rankByMember.get(entry.member))
      .map(
        ({ member, rank }) =>
          `${member} has rank ${rank} by name, but is at position ${rankByMember.get(member)} on the board`,
      );
  });
}

function parseEntries(body: unknown): BoardEntry[] | null {
  const value = isObject(body) ? body["entries"] : null;
  if (!Array.isArray(value)) return null;
  const isValid = value.every(
    (entry) =>
      isObject(entry) &&
      typeof entry["rank"] === "number" &&
      typeof entry["member"] === "string" &&
      typeof entry["score"] === "number",
  );
  return isValid ? (value as BoardEntry[]) : null;
}

/** On both boards a member's score only grows, so it serves as the version. */
const observation = (kind: Observation["kind"], board: BoardId, member: number, score: number) =>
  toObservation(kind, `${board}-${member}`, score);
