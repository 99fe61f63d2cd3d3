/**
 * @module
 * The format of `run.json`, which contains everything that a run measured. The report, the selection guide and comparisons are
 * computed only from this file.
 *
 * 1. It contains no absolute path, no key, no token and no stored value.
 * 2. It contains every single request, in columns (see `requests`), so any statistic can be computed later.
 * 3. If the format changes, `version` rises. Earlier versions lack the fields marked "Since version …". Runs of version 1
 *    (`version-1.ts`) are converted when they are read.
 */
import * as z from "zod";
import { PATTERNS } from "../../shared/patterns.ts";
import { CONSISTENCY_LEVELS } from "../protocol/journey-meta.ts";
import { TIER_IDS } from "../protocol/tiers.ts";

export const RUN_FORMAT = "edge-kv-patterns/run";
export const RUN_VERSION = 4;

const patternId = z.enum(PATTERNS.map((pattern) => pattern.id));
const count = z.int().nonnegative();

const operation = z.strictObject({
  id: z.string(),
  label: z.string(),
  kind: z.enum(["read", "write"]),
  share: z.number().min(0).max(1),
});

const pattern = z.strictObject({
  id: patternId,
  title: z.string(),
  promise: z.string(),
  workload: z.string(),
  /** Since version 4. Earlier runs had workload 1. */
  workloadVersion: z.int().positive().optional(),
  verifies: z.string(),
  consistency: z.enum(CONSISTENCY_LEVELS),
  operations: z.array(operation).min(1),
});

/** Every column has one entry for each request, in the order in which the requests ended. */
const requests = z.strictObject({
  /** Milliseconds from the start of the load to the end of the request, as the difference to the one before. */
  endStepMs: z.array(count),
  /** Sending + waiting + receiving, in microseconds. At a constant rate: from the planned start of the request. */
  durationUs: z.array(count),
  /** Place in `outcomes`. */
  outcome: z.array(count),
  outcomes: z.array(
    z.strictObject({
      /** Place in the pattern's operations. */
      operation: count,
      status: count,
      /** `null` if the answer was right, else a stable code. */
      error: z.string().nullable(),
    }),
  ),
});

/**
 * - `response`: a fixed number of requests (`tier`), each after the answer to the one before;
 * - `capacity`: `callers` send as many as they can for `plannedMs`;
 * - `steady`: `perSecond` requests arrive at a constant rate for `plannedMs`, whether or not the ones before have ended.
 */
const LOAD_KINDS = ["response", "capacity", "steady"] as const;

const load = z.strictObject({
  kind: z.enum(LOAD_KINDS),
  /** Of `response` loads. */
  tier: z.enum(TIER_IDS).nullable(),
  /** Lighter tiers that have no load of their own: they are the first requests of this one. */
  firstTiers: z.array(z.enum(TIER_IDS)).optional(),
  /** Concurrent callers; of `steady` loads the most requests that may be in flight. */
  callers: z.int().positive(),
  /** Of `steady` loads: the planned rate, and which part of the capacity that is (0.5, 0.7, 0.9). */
  perSecond: z.number().positive().nullable(),
  part: z.number().positive().nullable(),
  plannedMs: z.number().positive().nullable(),
  /** Older runs only: k6 also sent a ping to the lab before every fifth request of a single caller. */
  pingUs: z.number().positive().nullable().optional(),
  /** Since version 3, of `response` loads: the mean of sequential calls to stores and Durable Objects. `null`: not reported. */
  roundTrips: z.number().nonnegative().nullable().optional(),
  /** Start of the load on the clock of `resources.timesMs`. */
  startMs: z.number(),
  requests,
});

const SERVICE_ROLES = ["worker", "gateway", "redis", "postgres"] as const;
/** `generator` is k6; `lab` the lab itself; `supervisor` what starts and watches the stack. */
export const ROLES = [...SERVICE_ROLES, "generator", "lab", "supervisor"] as const;
export type Role = (typeof ROLES)[number];

const processSeries = z.strictObject({
  role: z.enum(ROLES),
  name: z.string(),
  /** CPU time used since the sample before, in milliseconds, one entry a sample. */
  cpuMs: z.array(z.number().nonnegative()),
  /** Resident memory, in KiB, one entry a sample; 0 while the process does not exist. */
  rssKib: z.array(count),
});

const generatorLimits = z.strictObject({
  /** CPUs of the machine. */
  machineCpus: z.number().positive(),
  /** CPUs that k6 may use at once: the least of its affinity, its cgroup's quota and GOMAXPROCS. */
  allowedCpus: z.number().positive(),
  /** What sets `allowedCpus` when it is less than the machine has. */
  limitedBy: z.string().nullable(),
});

const resources = z.strictObject({
  intervalMs: z.number().positive(),
  /** Milliseconds since the first load of the session began. The first samples are before it, the last after the last load. */
  timesMs: z.array(z.number()),
  processes: z.array(processSeries),
  /** CPU time that all programs of the machine used since the sample before, in milliseconds; `null`: unknown. */
  machineCpuMs: z.array(z.number().nonnegative()).nullable(),
  generator: z.strictObject({
    limits: generatorLimits,
    /** Samples in which k6 was stopped by a signal. */
    stoppedSamples: count,
    /** Time in which the kernel refused k6 its CPU because of a cgroup quota. */
    throttledMs: z.number().nonnegative(),
    /** Busy part of the CPUs that k6 may use, 0 to 1. */
    allowedCpusBusy: z.number().min(0).max(1).nullable(),
  }),
});

const finding = z.strictObject({
  name: z.string(),
  checked: count,
  violations: z.array(z.string()).readonly(),
});

/** All loads of one pattern, one after the other, in one process of the Worker. */
const session = z.strictObject({
  pattern: patternId,
  /** 0 for the first repeat. Every repeat measures all patterns before the next one begins. */
  repeat: count,
  /** Whether the Worker was started for this session alone. Otherwise its memory contains that of the sessions before. */
  isFreshProcess: z.boolean(),
  /** Requests before the first load, which are verified but not measured. */
  warmupRequests: count,
  /** Empty if none could be sent. */
  loads: z.array(load),
  /** The reply's own `Kv-Cost`, summed for each operation over the replies of all loads that had one. */
  cost: z.array(
    z.strictObject({ operation: count, replies: count, trips: count, requests: count }),
  ),
  /**
   * Counted by the stores and their endpoints from before the warm-up to after the last load; `null` for a remote target, or
   * where an endpoint restarted. `commands` is `null` where the store itself was not counted.
   */
  stores: z
    .array(z.strictObject({ id: z.string(), requests: count, commands: count.nullable() }))
    .nullable(),
  findings: z.array(finding).readonly(),
  /** Since version 4: counts that show what the requests exercised, including those of the warm-up. */
  evidence: z.array(z.strictObject({ label: z.string(), count, isGrowth: z.boolean() })).optional(),
  resources: resources.nullable(),
  /** What the pattern did wrong: errors, wrong answers, data that does not hold. One sentence for each. */
  failures: z.array(z.string()),
  /** Why the numbers cannot be trusted, such as another program that used the CPU. One sentence for each. */
  doubts: z.array(z.string()),
  /** Version 2 only: why earlier attempts at this session were discarded. */
  discarded: z.array(z.string()).optional(),
  /** Since version 3: its position in the plan, and the index of the part that measured it. */
  step: count.optional(),
  part: count.optional(),
});

const verdict = z.strictObject({
  /** Whether the numbers can be trusted and no pattern failed. */
  valid: z.boolean(),
  /** One sentence for each rule that was broken. */
  reasons: z.array(z.string()),
});

const fingerprint = z.strictObject({
  commit: z.string().nullable(),
  dirty: z.boolean(),
  lockfileSha256: z.string().nullable(),
  /** Older runs only: of the code that k6 ran. */
  journeysSha256: z.string().optional(),
  versions: z.record(z.string(), z.string()),
  os: z.string(),
  kernel: z.string(),
  cpuModel: z.string(),
  cpus: count,
  memoryMib: count,
  /** The fastest of five runs of a fixed loop on one CPU. It shows whether two machines are equally fast. */
  calibrationMs: z.number().positive(),
  /** Busy part of the whole machine in the second before the run, 0 to 1. */
  busyBefore: z.number().min(0).max(1).nullable(),
});

/** What the torture command measured after nodes were killed, with and without their data. */
export const outageSchema = z.strictObject({
  pattern: patternId,
  /** The longest time without an acknowledged write on a key. */
  longestMs: z.number().nonnegative(),
  faults: count,
  measuredAt: z.iso.datetime(),
  commit: z.string().nullable(),
});

/** What `--resume` needs besides the run's seed, limit and patterns. */
const settings = z.strictObject({
  tiers: z.array(z.enum(TIER_IDS)).readonly(),
  repeats: z.int().positive().nullable(),
  vus: z.int().positive(),
  isLimitGiven: z.boolean(),
  failOnWorse: z.boolean(),
  /** Whether the folder has a `baseline.json`. */
  isCompared: z.boolean(),
  /** The origin of `--target`. */
  target: z.string().nullable(),
  /** Of the sources, including uncommitted changes, or of the build of an installed package. */
  codeSha256: z.string(),
});

/** A session of the plan. */
const planned = z.strictObject({
  step: count,
  /** For people: `leaderboard, repeat 2`. */
  name: z.string(),
});

/** One invocation of the lab: the first, or one with `--resume`. */
const part = z.strictObject({
  startedAt: z.iso.datetime(),
  /** When it last wrote this file. */
  savedAt: z.iso.datetime(),
  /** A part that has no process any more and still says `running` was killed. The next part records that. */
  state: z.enum(["running", "finished", "stopped", "failed", "killed"]),
  /** The attempt in progress. */
  measuring: planned.nullable(),
  calibrationMs: fingerprint.shape.calibrationMs,
  busyBefore: fingerprint.shape.busyBefore,
});

/** An attempt at a session whose numbers are not in the run. `part` is the index of the part that made it. */
const discardedAttempt = planned.extend({ part: count, reason: z.string() });

export const runSchema = z.strictObject({
  format: z.literal(RUN_FORMAT),
  version: z.literal([2, 3, RUN_VERSION]),
  id: z.string().regex(/^[\w.-]+$/),
  startedAt: z.iso.datetime(),
  seed: z.int(),
  /** `local stack`, or host and port of anything else; `local` is this machine. */
  target: z.strictObject({ kind: z.enum(["local", "remote"]), name: z.string() }),
  fingerprint,
  /** The limit that defines the capacity: this part of the requests must be faster than `ms`. */
  limit: z.strictObject({ quantile: z.number().gt(0).lt(1), ms: z.number().positive() }),
  patterns: z.array(pattern).min(1),
  sessions: z.array(session),
  /** Since version 3: our limiter and `@upstash/ratelimit` in turns. They count towards no pattern's numbers. */
  sdkSessions: z.array(session).optional(),
  /** Since version 3. */
  settings: settings.optional(),
  parts: z.array(part).min(1).optional(),
  discarded: z.array(discardedAttempt).optional(),
  outages: z.array(outageSchema),
  verdict,
});

export type Run = z.infer<typeof runSchema>;
export type Settings = z.infer<typeof settings>;
export type Part = z.infer<typeof part>;
export type Session = z.infer<typeof session>;
export type Load = z.infer<typeof load>;
export type MeasuredPattern = z.infer<typeof pattern>;
export type Requests = z.infer<typeof requests>;
export type Resources = z.infer<typeof resources>;
export type GeneratorLimits = z.infer<typeof generatorLimits>;
export type Fingerprint = z.infer<typeof fingerprint>;
export type Outage = z.infer<typeof outageSchema>;
