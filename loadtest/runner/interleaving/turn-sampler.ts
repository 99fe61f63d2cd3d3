/**
 * @module
 * Attributes CPU and memory to sessions that take turns. It reads the processes after every turn, and gives each session
 * samples on its own clock, which runs only during its turns.
 *
 * A session is charged with what the shared processes use during its turns, and with everything that its own Worker
 * uses, because a Worker compacts and collects garbage between its turns too.
 *
 * Concurrent turns share one reading. A turn that ended before the others is charged with all of its generator's CPU
 * time, but only with its part of the rest.
 */
import { type Resources, ROLES, type Role } from "../../run-file/schema.ts";
import { STORES } from "../../statistics/resources.ts";
import { cpuTicks, watchLimits } from "../sampler/limits.ts";
import { type ProcessInfo, type ProcessReader, processReader } from "../sampler/processes.ts";
import { type KnownProcesses, nameProcesses } from "../sampler/roles.ts";
import { TICK_MS } from "../sampler/sampler.ts";

export interface OwnProcesses {
  /** `null` if the session shares the target's Worker. */
  readonly workerPid: number | null;
  readonly generatorPid: number | null;
}

export interface TurnSampler {
  /** Charges sessions with the turns that have ended since the last call. Several turns must have begun together. */
  charge(...turns: (readonly [session: OwnProcesses, durationMs: number])[]): Promise<void>;
  resources(session: OwnProcesses): Resources;
}

interface Usage {
  cpuMs: number;
  rssKib: number;
}

interface Sample {
  readonly timeMs: number;
  readonly machineCpuMs: number;
  readonly usage: ReadonlyMap<Role, Usage>;
  readonly isGeneratorStopped: boolean;
}

interface Account {
  readonly samples: Sample[];
  /** The readings at its previous sample. */
  previous: Readings;
}

type Readings = ReadonlyMap<number, ProcessInfo>;

/** All processes must be running. */
export async function startTurnSampler(
  shared: Omit<KnownProcesses, "generatorPid">,
  sessions: readonly OwnProcesses[],
  reader: ProcessReader = processReader(),
): Promise<TurnSampler> {
  const limits = watchLimits(process.pid);
  const named = nameProcesses(await reader.all(), { ...shared, generatorPid: null });
  const sharedRoles = new Map(named.map(({ pid, role }) => [pid, role]));
  const ownPids = sessions.flatMap((one) => [one.workerPid ?? [], one.generatorPid ?? []].flat());
  const read = async (): Promise<Readings> =>
    new Map((await reader.some([...sharedRoles.keys(), ...ownPids])).map((one) => [one.pid, one]));
  let readings = await read();
  let busyTicks = cpuTicks(null)?.busy;

  function roleOf(pid: number, { workerPid, generatorPid }: OwnProcesses): Role {
    if (pid === workerPid) return "worker";
    if (pid === generatorPid) return "generator";
    const role = sharedRoles.get(pid) ?? "lab";
    return role === "worker" && workerPid !== null ? "lab" : role;
  }

  function sumUsage(session: OwnProcesses, account: Account, before: Readings) {
    const usage = new Map<Role, Usage>();
    const last = account.samples.at(-1)?.usage;
    for (const { pid, cpuMs, rssKib } of readings.values()) {
      const role = roleOf(pid, session);
      const earlier = (pid === session.workerPid ? account.previous : before).get(pid);
      // All sessions fill the same stores, so each sees only the growth during its own turns.
      const startKib = STORES.includes(role) ? last?.get(role)?.rssKib : undefined;
      const sum = usage.get(role) ?? { cpuMs: 0, rssKib: startKib ?? 0 };
      sum.cpuMs += Math.max(0, cpuMs - (earlier?.cpuMs ?? cpuMs));
      sum.rssKib += startKib === undefined ? rssKib : rssKib - (earlier?.rssKib ?? rssKib);
      usage.set(role, sum);
    }
    return usage;
  }

  const accounts = new Map<OwnProcesses, Account>();
  function addSample(
    session: OwnProcesses,
    before: Readings,
    { durationMs = 0, roundMs = 0, ticks = 0 } = {},
  ) {
    const account = accounts.get(session) ?? { samples: [], previous: readings };
    const usage = sumUsage(session, account, before);
    const share = durationMs < roundMs ? durationMs / roundMs : 1;
    for (const [role, used] of usage)
      if (role !== "generator") used.cpuMs = Math.round(used.cpuMs * share);
    const ownMs = usage.get("generator")?.cpuMs ?? 0;
    account.samples.push({
      timeMs: (account.samples.at(-1)?.timeMs ?? 0) + durationMs,
      machineCpuMs: Math.round(ownMs + (Math.max(0, ticks) * TICK_MS - ownMs) * share),
      usage,
      isGeneratorStopped: readings.get(session.generatorPid ?? 0)?.isStopped ?? false,
    });
    account.previous = readings;
    accounts.set(session, account);
  }
  for (const session of sessions) addSample(session, readings);

  return {
    async charge(...turns) {
      const [before, ticksBefore] = [readings, busyTicks];
      readings = await read();
      busyTicks = cpuTicks(null)?.busy;
      const ticks = (busyTicks ?? 0) - (ticksBefore ?? 0);
      const roundMs = Math.max(...turns.map(([, durationMs]) => durationMs));
      for (const [session, durationMs] of turns)
        addSample(session, before, { durationMs, roundMs, ticks });
    },
    resources(session) {
      const samples = accounts.get(session)?.samples ?? [];
      const stoppedSamples = samples.filter(({ isGeneratorStopped }) => isGeneratorStopped).length;
      return {
        intervalMs: Math.max(1, (samples.at(-1)?.timeMs ?? 0) / Math.max(1, samples.length - 1)),
        timesMs: samples.map(({ timeMs }) => timeMs),
        processes: ROLES.filter((role) => samples[0]?.usage.has(role)).map((role) => ({
          role,
          name: role,
          cpuMs: samples.map(({ usage }) => usage.get(role)?.cpuMs ?? 0),
          rssKib: samples.map(({ usage }) => Math.max(0, usage.get(role)?.rssKib ?? 0)),
        })),
        machineCpuMs: busyTicks === undefined ? null : samples.map((one) => one.machineCpuMs),
        generator: { ...limits(), stoppedSamples },
      };
    },
  };
}
