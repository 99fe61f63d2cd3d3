/** @module Runs several sessions at once, each with its own generator and, if possible, its own Worker. They send in rounds. */
import { randomStream } from "../../protocol/random.ts";
import { fromColumns } from "../../run-file/requests.ts";
import { isCutShort, type Load, type Session } from "../../run-file/schema.ts";
import { sumBy } from "../../statistics/load-numbers.ts";
import { LoadFailedError, returnIfLoadFailed } from "../generators/generator.ts";
import { type FinishedSession, runSession, type SessionOptions } from "../run-session.ts";
import { getStackPids } from "../sampler/roles.ts";
import type { Target } from "../target.ts";
import { type Player, playConcurrentRounds, playRounds } from "./rounds.ts";
import { Seat } from "./seat.ts";
import { startTurnSampler, type TurnSampler } from "./turn-sampler.ts";

export type Participant = Omit<
  SessionOptions,
  "target" | "isFreshProcess" | "turnTaking" | "sampling"
>;

export interface Interleaving {
  readonly target: Target;
  /** Identifies this attempt in the run file. */
  readonly group: string;
  /** Determines the order within each round. */
  readonly seed: number;
  readonly patterns: readonly Participant[];
  readonly reference: Participant | null;
}

interface Member {
  readonly participant: Participant;
  readonly seat: Seat;
  readonly url: string;
  readonly workerPid: number | null;
  generatorPid: number | null;
}

/**
 * Returns the result of each pattern, in order. A pattern whose generator fails does not stop the others.
 *
 * @throws whatever ends the run early, such as `RunStoppedError`, once all sessions have ended
 */
export async function interleave(
  interleaving: Interleaving,
): Promise<(FinishedSession | LoadFailedError)[]> {
  const { target, patterns, reference } = interleaving;
  const participants = [...patterns, ...(reference === null ? [] : [reference])];
  // A process left by an earlier session would give one participant a warm start, and holds memory that the Workers need.
  for (const { generator } of participants) generator.close();
  const starting = participants.map(async () => target.startWorker?.());
  try {
    const workers = await Promise.all(starting);
    const members = participants.map((participant, index) => ({
      participant,
      seat: new Seat(),
      url: workers[index]?.url ?? target.url,
      workerPid: workers[index]?.workerPid ?? null,
      generatorPid: null,
    }));
    return await runMembers(members, interleaving);
  } finally {
    await Promise.allSettled(starting.map(async (worker) => (await worker)?.stop()));
  }
}

/** The reference, if there is one, is the last member. */
async function runMembers(
  members: readonly Member[],
  interleaving: Interleaving,
): Promise<(FinishedSession | LoadFailedError)[]> {
  const { target, patterns } = interleaving;
  const sampler = Promise.all(members.map(({ seat }) => seat.ready())).then(() => {
    const stack = target.stack();
    return startTurnSampler({ labPid: process.pid, stack: stack && getStackPids(stack) }, members);
  });
  const play = target.kind === "remote" ? playConcurrently : playInTurns;
  const rounds = sampler
    .then((started) => play(members, started, interleaving))
    .finally(() => {
      for (const { seat } of members) seat.end();
    });
  const sessions = members.map((member) => runMember(member, interleaving, sampler));
  await Promise.allSettled([rounds, ...sessions]);
  const [results] = await Promise.all([Promise.all(sessions), rounds]);
  const [referenceResult, referenceMember] = [results[patterns.length], members[patterns.length]];
  return results
    .slice(0, patterns.length)
    .map((result) =>
      result instanceof LoadFailedError || !referenceResult || !referenceMember
        ? result
        : { ...result, session: addReference(result.session, referenceResult, referenceMember) },
    );
}

function playInTurns(
  members: readonly Member[],
  sampler: TurnSampler,
  { patterns: { length }, seed }: Interleaving,
): Promise<void> {
  const players = members.map(
    (member): Player => ({
      isDone: () => member.seat.isDone(),
      async play(round, requests) {
        const turn = await member.seat.play(round, requests);
        if (turn !== null) await sampler.charge([member, turn.endMs - turn.startMs]);
      },
    }),
  );
  const clock = { random: randomStream(seed), nowMs: Date.now };
  return playRounds(players.slice(0, length), players[length] ?? null, clock);
}

function playConcurrently(
  members: readonly Member[],
  sampler: TurnSampler,
  { patterns: { length }, seed }: Interleaving,
): Promise<void> {
  const seats = members.map(({ seat }) => seat);
  return playConcurrentRounds(
    { patterns: seats.slice(0, length), reference: seats[length] ?? null },
    async (round, grants) => {
      await Promise.all(grants.map(([seat, requests]) => seat.play(round, requests)));
      const turns = members.flatMap((member) => {
        const turn = member.seat.turns.at(-1);
        return turn?.round === round ? [[member, turn.endMs - turn.startMs] as const] : [];
      });
      await sampler.charge(...turns);
    },
    randomStream(seed),
  );
}

async function runMember(
  member: Member,
  { target, group }: Interleaving,
  sampler: Promise<TurnSampler>,
): Promise<FinishedSession | LoadFailedError> {
  const { participant, seat, url, workerPid } = member;
  try {
    return await runSession({
      ...participant,
      target: { ...target, url },
      isFreshProcess: workerPid !== null,
      turnTaking: {
        url: await seat.open(),
        group,
        turns: seat.turns,
      },
      sampling: {
        onStart(pid) {
          member.generatorPid = pid;
        },
        async resources() {
          // If the journey ended without asking for a turn, the sampler is still waiting for it.
          seat.close();
          return (await sampler).resources(member);
        },
      },
    });
  } catch (error) {
    return returnIfLoadFailed(error);
  } finally {
    seat.close();
  }
}

/** Records the reference's time beside each slice, or a doubt if the reference failed. */
function addReference(
  session: Session,
  reference: FinishedSession | LoadFailedError,
  { seat }: Member,
): Session {
  const hasFailed = reference instanceof LoadFailedError || reference.session.failures.length > 0;
  const loads = hasFailed ? [] : reference.session.loads;
  const requests = loads.flatMap((load) => fromColumns(load.requests));
  if (requests.length === 0)
    return isCutShort(session)
      ? session
      : { ...session, doubts: [...session.doubts, "the reference's requests failed"] };
  const meanUsByRound = new Map<number, number>();
  let sent = 0;
  for (const { round, requests: count } of seat.turns) {
    const slice = requests.slice(sent, sent + count);
    sent += count;
    if (slice.length < count) break;
    meanUsByRound.set(round, Math.round(sumBy(slice, ({ durationUs }) => durationUs) / count));
  }
  const withReference = ({ slices, ...load }: Load): Load => {
    const referenceUs = slices?.requests.map((_, round) => meanUsByRound.get(round) ?? 0);
    return slices === undefined ? load : { ...load, slices: { ...slices, referenceUs } };
  };
  return { ...session, loads: session.loads.map(withReference) };
}
