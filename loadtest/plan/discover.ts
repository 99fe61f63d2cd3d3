/**
 * @module
 * Finds the journeys. Every file directly in `loadtest/journeys` is a journey.
 *
 * A separate Node process reads their `meta`, with empty stubs in place of k6's modules. The lab therefore never runs a
 * journey's code in its own process.
 */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import * as z from "zod";
import { PROBES } from "../../local/cli/smoke/probes.ts";
import { CODE_EXTENSION, programPath } from "../../local/command-support/install-location.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { CONSISTENCY_LEVELS, type JourneyMeta } from "../protocol/journey-meta.ts";
import { REFERENCE_META } from "../protocol/reference.ts";
import { sumBy } from "../statistics/load-numbers.ts";

const JOURNEYS_DIR: string = join(dirname(fileURLToPath(import.meta.url)), "..", "journeys");
const META_READER_PATH = programPath("loadtest/plan/read-meta");
const READ_TIMEOUT_MS = 30_000;

const metaSchema: z.ZodType<JourneyMeta> = z.strictObject({
  pattern: z.enum(PATTERNS.map((pattern) => pattern.id)),
  workload: z.string().min(1),
  workloadVersion: z.int().positive().exactOptional(),
  verifies: z.string().min(1),
  consistency: z.enum(CONSISTENCY_LEVELS),
  needsAdmin: z.boolean().exactOptional(),
  judgedBy: z.enum(["versions", "tokens"]).exactOptional(),
  operations: z
    .array(
      z.strictObject({
        id: z.string().regex(/^[a-z0-9-]+$/),
        label: z.string().min(1),
        kind: z.enum(["read", "write"]),
        share: z.number().min(0).max(1),
        storeCommands: z.number().nonnegative(),
      }),
    )
    .min(1)
    .refine((operations) => Math.abs(sumBy(operations, ({ share }) => share) - 1) < 1e-9, {
      error: "the shares of the operations must add up to 1",
    }),
  evidence: z.array(
    z.strictObject({
      id: z.string().regex(/^[a-z0-9-]+$/),
      label: z.string().min(1),
      required: z.enum(["always", "heavy", "never"]),
      isGrowth: z.boolean().exactOptional(),
    }),
  ),
  overheadRequests: z.int().nonnegative(),
  overheadCommands: z.int().nonnegative(),
});

export interface DiscoveredJourney {
  /** Absolute path of the file that the generator runs. */
  readonly path: string;
  readonly meta: JourneyMeta;
  readonly env?: Readonly<Record<string, string>>;
}

/** Returns the journeys in the order of `shared/patterns.ts`. Throws if one has no valid `meta`. */
export async function discoverJourneys(dir: string = JOURNEYS_DIR): Promise<DiscoveredJourney[]> {
  const files = readdirSync(dir)
    .filter((name) => name.endsWith(CODE_EXTENSION) && !/\.(d|test)\.ts$/.test(name))
    .map((name) => join(dir, name));
  const { stdout } = await promisify(execFile)(process.execPath, [META_READER_PATH, ...files], {
    timeout: READ_TIMEOUT_MS,
  });
  const metas: unknown = JSON.parse(stdout);
  const journeys = z
    .array(z.unknown())
    .parse(metas)
    .map((meta, index) => ({
      path: files[index] ?? "",
      meta: parseMeta(meta, files[index] ?? ""),
    }));
  const order = PATTERNS.map((pattern): string => pattern.id);
  return journeys.toSorted((a, b) => order.indexOf(a.meta.pattern) - order.indexOf(b.meta.pattern));
}

/**
 * Returns the journeys that compare a pattern with an SDK, for each pattern in `journeys` that has such a comparison.
 */
export async function discoverSdkJourneys(
  journeys: readonly DiscoveredJourney[],
): Promise<DiscoveredJourney[]> {
  const dir = join(JOURNEYS_DIR, "sdk");
  const hasSdkJourney = ({ meta }: DiscoveredJourney) =>
    existsSync(join(dir, `${meta.pattern}${CODE_EXTENSION}`));
  const patterns = journeys.filter(hasSdkJourney).map(({ meta }) => meta.pattern);
  if (patterns.length === 0) return [];
  return (await discoverJourneys(dir)).filter(({ meta }) => patterns.includes(meta.pattern));
}

/** Returns the reference for `journeys`. It uses Redis only if one of them does, because a deployment may have none. */
export function referenceJourney(journeys: readonly DiscoveredJourney[]): DiscoveredJourney {
  const usesRedis = PROBES.some(
    ({ pattern, needs }) =>
      needs.includes("Redis") && journeys.some(({ meta }) => meta.pattern === pattern),
  );
  return {
    path: join(JOURNEYS_DIR, "reference", `reference${CODE_EXTENSION}`),
    meta: REFERENCE_META,
    env: { KV_LAB_USES_REDIS: String(usesRedis) },
  };
}

function parseMeta(meta: unknown, file: string): JourneyMeta {
  const parsed = metaSchema.safeParse(meta);
  if (parsed.success) return parsed.data;
  throw new Error(
    `The journey ${file} does not export a valid \`meta\`. Fix these fields:\n${z.prettifyError(parsed.error)}`,
  );
}
