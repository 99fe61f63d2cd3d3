import { beforeAll, describe, type ExpectStatic, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { type BoardDefinition, MODES, ORDERS, RANK_MODES, TIES } from "../board-config.ts";
import { createBoard } from "../board-lifecycle.ts";
import type { RankingEntry } from "../entries.ts";
import { decodeCursor } from "../http/cursor.ts";
import { removeMember, setMetadata } from "../members.ts";
import { chosenRankingId, openRankings, PERIODS, type RankingChoice } from "../open-rankings.ts";
import { rankAmong, readAround, readRange, readRanks, readTop } from "../read-ranking.ts";
import type { Submission } from "../submission.ts";
import { submitScores } from "../submit-scores.ts";
import { toDay, WINDOWS } from "../time-windows.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { createOracle, type Oracle } from "./oracle.ts";
import { createDelayedNetwork, randomSubmission } from "./traffic.ts";

const SEED = 20_261_023;
/** `STEPS=100000 npx vitest run functions/leaderboard/test/oracle --testTimeout 0` for the long run. */
const UPDATES = Number(process.env["STEPS"] ?? 4_000);
const MEMBERS = 60;
/** Simulated days of a run. Each has an equal share of the updates. */
const DAYS = 4;
const DAY_MS = 86_400_000;

const KINDS = ORDERS.flatMap((order) =>
  MODES.flatMap((mode) => TIES.map((tie) => ({ order, mode, tie }))),
);

const DEFINITIONS: readonly BoardDefinition[] = KINDS.map((kind, i) => ({
  ...kind,
  rankMode: RANK_MODES[(i + Math.floor(i / 3)) % 3] ?? "ordinal",
  windows: WINDOWS.slice(0, (i + 1) % 4),
}));

const CHOICES: readonly RankingChoice[] = [
  { window: undefined, period: "current" },
  ...WINDOWS.flatMap((window) => PERIODS.map((period) => ({ window, period }))),
];

/** Noon two days from now, so that no run crosses midnight and none of its keys expires. */
const startMs = (Math.floor(Date.now() / DAY_MS) + 2.5) * DAY_MS;

const { redis } = useTestStores("redis");

beforeAll(async () => {
  const writes = { target: "main", command: "EVALSHA", seed: SEED };
  redis.faults.add({ ...writes, kind: "drop-response", probability: 0.05 });
  redis.faults.add({ ...writes, kind: "duplicate", probability: 0.05, delayMs: 20 });
});

describe(`a board under ${UPDATES} random updates`, () => {
  it("equals a sorted list, whichever messages are lost, duplicated or late", async ({
    expect,
  }) => {
    const runs = await Promise.all(
      DEFINITIONS.map((definition, i) => runBoard(expect, definition, SEED + i)),
    );
    const updates = runs.reduce((sum, run) => sum + run.updates, 0);
    const [lost, twice] = redis.faults.list().map(({ hits }) => hits);
    const repeats = runs.reduce((sum, run) => sum + run.repeats, 0);
    const refused = runs.reduce((sum, run) => sum + run.refused, 0);
    expect(updates).toBeGreaterThanOrEqual(UPDATES);
    for (const times of [lost, twice, repeats, refused]) {
      expect(times).toBeGreaterThan(UPDATES / 1_000);
    }
  });
});

async function runBoard(expect: ExpectStatic, definition: BoardDefinition, seed: number) {
  const random = seededRandom(seed);
  const lateness = createDelayedNetwork({ random, repeated: 0.05, lateMax: 20 });
  let aheadMs = 0;
  const fixture = createFixture(redis, {
    wrap: (port) => lateness.wrap(withStoreClock(port, () => aheadMs)),
  });
  const oracle = createOracle(definition);
  let [updates, refused] = [0, 0];
  for (let day = 0; day < DAYS; day += 1) {
    aheadMs = Math.round((startMs + day * DAY_MS - Date.now()) / 1_000) * 1_000;
    fixture.setAhead(aheadMs);
    if (day === 0) await createBoard(fixture.request(), "board", definition);
    const until = Math.ceil(((day + 1) * UPDATES) / (DAYS * DEFINITIONS.length));
    while (updates < until) {
      const submissions = randomSubmissions(random, until - updates);
      updates += submissions.length;
      const submitted = await submitScores(fixture.request(), "board", submissions, null);
      const expected = judge(definition, oracle, submissions, Date.now() + aheadMs);
      if (expected.kind === "score_range") refused += 1;
      expect(submitted).toEqual({ ...expected, isReplay: false });
      if (random() < 0.02) {
        const member = `m${Math.floor(random() * MEMBERS)}`;
        await removeMember(fixture.request(), "board", member);
        oracle.remove(member);
      }
      if (random() < 0.02) {
        const member = `m${Math.floor(random() * MEMBERS)}`;
        const metadata = JSON.stringify({ updates });
        const { kind } = await setMetadata(fixture.request(), "board", { member, metadata });
        const isKnown = oracle.scoreIn("all", member) !== null;
        if (isKnown) oracle.setMetadata(member, metadata);
        expect(kind).toBe(isKnown ? "replaced" : "no_such_member");
      }
    }
    await lateness.settle();
    await compare(expect, { definition, fixture, oracle, random, nowMs: Date.now() + aheadMs });
  }
  return { updates, refused, repeats: lateness.repeats };
}

function randomSubmissions(random: () => number, most: number): Submission[] {
  const size = random() < 0.5 ? 1 : 1 + Math.floor(random() * 100);
  return Array.from({ length: Math.min(size, most) }, () =>
    randomSubmission({ random, members: MEMBERS }),
  );
}

/** The expected result of the submit. The oracle applies all scores or none. */
function judge(
  definition: BoardDefinition,
  oracle: Oracle,
  submissions: readonly Submission[],
  nowMs: number,
) {
  const ids = openRankings(definition, toDay(nowMs)).map(({ id }) => id);
  const index = definition.mode === "increment" ? firstOutOfRange(oracle, ids, submissions) : -1;
  if (index !== -1) return { kind: "score_range", index } as const;
  return { kind: "done", results: submissions.map((one) => oracle.submit(ids, one)) } as const;
}

function firstOutOfRange(
  oracle: Oracle,
  ids: readonly string[],
  submissions: readonly Submission[],
) {
  const sums = new Map<string, number>();
  return submissions.findIndex(({ member, score }) =>
    ids.some((id) => {
      const key = `${id} ${member}`;
      const sum = (sums.get(key) ?? oracle.scoreIn(id, member) ?? 0) + score;
      sums.set(key, sum);
      return !Number.isSafeInteger(sum);
    }),
  );
}

interface Comparison {
  readonly definition: BoardDefinition;
  readonly fixture: Fixture;
  readonly oracle: Oracle;
  readonly random: () => number;
  readonly nowMs: number;
}

/** Every way of reading every ranking. */
async function compare(expect: ExpectStatic, comparison: Comparison): Promise<void> {
  const { definition, fixture, oracle, random, nowMs } = comparison;
  for (const choice of CHOICES) {
    const id = chosenRankingId(definition, choice, toDay(nowMs));
    if (id === null) continue;
    const entries = oracle.sorted(id).map((entry) => ({
      ...entry,
      metadata: oracle.metadataIn(id, entry.member),
    }));
    const total = entries.length;
    expect(await wholeRanking(fixture, choice, 1 + Math.floor(random() * MEMBERS))).toEqual(
      entries,
    );
    const from = 1 + Math.floor(random() * total);
    const range = await readRange(fixture.request(), "board", choice, { from, to: from + 4 });
    expect(range).toMatchObject({ entries: entries.slice(from - 1, from + 4), total });
    await compareMembers(expect, comparison, { choice, id, entries });
  }
}

async function compareMembers(
  expect: ExpectStatic,
  { definition, fixture, oracle, random }: Comparison,
  { choice, id, entries }: { choice: RankingChoice; id: string; entries: readonly RankingEntry[] },
): Promise<void> {
  const names = Array.from({ length: MEMBERS + 1 }, (_, i) => `m${i}`);
  const ranks = await readRanks(fixture.request(), "board", choice, names);
  expect(ranks).toEqual({
    kind: "ranks",
    entries: names.map((member) => ({
      member,
      rank: oracle.rankIn(id, member),
      score: oracle.scoreIn(id, member),
    })),
    ...(choice.window === undefined ? {} : { endsAtMs: expect.any(Number) }),
  });
  const friends = names.filter((_, index) => index % 4 === entries.length % 4);
  const among = await rankAmong(fixture.request(), "board", choice, friends);
  const ranked = entries.filter(({ member }) => friends.includes(member));
  const scores = ranked.map(({ score }) => score);
  const counted = definition.rankMode === "dense" ? [...new Set(scores)] : scores;
  const ahead = (index: number) =>
    definition.rankMode === "ordinal" ? index : counted.indexOf(scores[index] ?? 0);
  expect(among).toMatchObject({
    entries: ranked.map((entry, index) => ({ ...entry, rank: 1 + ahead(index) })),
    unknown: friends.filter((friend) => !ranked.some(({ member }) => member === friend)),
  });
  const radius = Math.floor(random() * 6);
  const member = `m${Math.floor(random() * MEMBERS)}`;
  const around = await readAround(fixture.request(), "board", choice, { member, radius });
  const position = entries.findIndex((entry) => entry.member === member);
  if (position === -1) {
    expect(around).toEqual({ kind: "no_such_member" });
    return;
  }
  const size = 2 * radius + 1;
  const first = Math.max(0, Math.min(position - radius, entries.length - size));
  expect(around).toMatchObject({
    entries: entries.slice(first, first + size),
    total: entries.length,
  });
}

async function wholeRanking(
  fixture: Fixture,
  choice: RankingChoice,
  limit: number,
): Promise<RankingEntry[]> {
  const entries: RankingEntry[] = [];
  for (let cursor = null, pages = 0; pages <= MEMBERS; pages += 1) {
    const page = await readTop(fixture.request(), "board", choice, { limit, cursor });
    if (page.kind !== "page") throw new Error(`cannot read: ${page.kind}`);
    entries.push(...page.entries);
    if (page.cursor === null) return entries;
    cursor = decodeCursor(page.cursor);
  }
  throw new Error("the ranking has no end");
}
