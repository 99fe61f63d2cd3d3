import { expect, it, onTestFinished } from "vitest";
import { readStack } from "../../../local/stack/stack-file.ts";
import { prepareDataDir } from "../../../local/testing/processes/prepared-data.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { discoverJourneys } from "../../plan/discover.ts";
import { builtInGenerator } from "../../runner/generators/built-in.ts";
import { measureDistance } from "./measure.ts";
import { distanceRecordSchema } from "./record.ts";
import { findDelayDoubts } from "./validity.ts";

it("delays each call of a pattern that uses only a Durable Object", async ({ signal }) => {
  const dataDir = createTempDir();
  await prepareDataDir(dataDir);
  const journeys = (await discoverJourneys()).filter(
    ({ meta }) => meta.pattern === "bloom-sstable",
  );
  const generator = builtInGenerator();
  onTestFinished(() => generator.close());
  const record = await measureDistance(
    { journeys, generator, runId: "test", seed: 1, log() {}, signal },
    { dataDir, sizes: { warmup: 2, near: 20, priced: 2, far: 40, farMs: 120_000 } },
  );
  const { failures, patterns } = distanceRecordSchema.parse(record);
  expect(failures).toEqual([]);
  expect(patterns.map((pattern) => findDelayDoubts(pattern, 30))).toEqual([[]]);
  // The journey's own workload has five operations.
  expect(new Set(patterns[0]?.far.operation)).toEqual(new Set([0, 1]));
  expect(readStack(dataDir)).toBeNull();
});
