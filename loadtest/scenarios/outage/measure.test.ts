import { expect, it } from "vitest";
import { readStack } from "../../../local/stack/stack-file.ts";
import { prepareDataDir } from "../../../local/testing/processes/prepared-data.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { discoverJourneys } from "../../plan/discover.ts";
import { measureOutage } from "./measure.ts";
import { outageRecordSchema } from "./record.ts";

const MEASURED = ["quorum-consistency", "rate-limiting", "bloom-sstable"];
const INTACT = { hasOccurred: true, lostWrites: 0, unreadableWrites: 0, wrongResults: 0 };

it("finds the counts that a wipe of Redis destroys, but no lost write with replication or in an object", async () => {
  const dataDir = createTempDir();
  await prepareDataDir(dataDir);
  const journeys = (await discoverJourneys()).filter(({ meta }) => MEASURED.includes(meta.pattern));
  const faultsMs = { wipe: 2_000, reset: 1_000 };
  const record = await measureOutage(
    { journeys, seed: 1, log() {}, onDiscard() {}, signal: new AbortController().signal },
    { dataDir, faultsMs, warmUpWrites: 10, beforeMs: 300, afterMs: 1_000 },
  );
  const { failures, series } = outageRecordSchema.parse(record);
  expect(failures).toEqual([]);
  expect(readStack(dataDir)).toBeNull();
  expect(series).toMatchObject([
    { pattern: "quorum-consistency", fault: "wipe", ...INTACT },
    { pattern: "rate-limiting" },
    { variant: "fail-open" },
    { variant: "Durable Objects", ...INTACT },
    { pattern: "bloom-sstable", fault: "reset", ...INTACT },
  ]);
  const [quorum, closed, open, , store] = series;
  for (const one of [quorum, store]) expect(one?.checkedWrites).toBeGreaterThanOrEqual(10);
  expect(closed?.lostWrites).toBeGreaterThanOrEqual(10);
  expect(open?.failed).toEqual({});
  expect(open?.failedOpen).toBeGreaterThan(0);
});
