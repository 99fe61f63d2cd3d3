import { expect, it } from "vitest";
import { readStack } from "../../../local/stack/stack-file.ts";
import { prepareDataDir } from "../../../local/testing/prepared-data.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { discoverJourneys } from "../../plan/discover.ts";
import { measureOutage, type OutageSettings } from "./measure.ts";
import { outageRecordSchema } from "./record.ts";

async function measure(patterns: readonly string[], faultsMs: OutageSettings["faultsMs"]) {
  const dataDir = createTempDir();
  await prepareDataDir(dataDir);
  const journeys = (await discoverJourneys()).filter(({ meta }) => patterns.includes(meta.pattern));
  const record = await measureOutage(
    { journeys, seed: 1, log() {}, onDiscard() {}, signal: new AbortController().signal },
    { dataDir, faultsMs, warmUpWrites: 10, beforeMs: 300, afterMs: 1_000 },
  );
  const { failures, series } = outageRecordSchema.parse(record);
  expect(failures).toEqual([]);
  expect(readStack(dataDir)).toBeNull();
  return series;
}

const INTACT = { hasOccurred: true, lostWrites: 0, unreadableWrites: 0, wrongResults: 0 };

it("finds no lost write in a pattern that replicates, or in an object that is reset", async () => {
  const series = await measure(["quorum-consistency", "bloom-sstable"], {
    wipe: 300,
    reset: 1_000,
  });
  expect(series).toMatchObject([
    { pattern: "quorum-consistency", fault: "wipe", ...INTACT },
    { pattern: "bloom-sstable", fault: "reset", ...INTACT },
  ]);
  for (const { checkedWrites } of series) expect(checkedWrites).toBeGreaterThanOrEqual(10);
});

it("finds the counts that a wipe of Redis destroys, and the limiters that keep working", async () => {
  const [closed, open, inObjects] = await measure(["rate-limiting"], { wipe: 2_000 });
  expect(closed?.lostWrites).toBeGreaterThanOrEqual(10);
  expect(open?.failed).toEqual({});
  expect(open?.failedOpen).toBeGreaterThan(0);
  expect(inObjects).toMatchObject({ variant: "Durable Objects", ...INTACT });
});
