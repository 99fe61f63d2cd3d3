import { describe, it } from "vitest";
import { readStack } from "../../../local/stack/stack-file.ts";
import { prepareDataDir } from "../../../local/testing/processes/prepared-data.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { discoverJourneys } from "../../plan/discover.ts";
import { measureHotKey } from "./measure.ts";
import { subjectName } from "./operations.ts";
import { hotKeyRecordSchema } from "./record.ts";

const MEASURED = ["bloom-sstable", "distributed-lock", "leaderboard"];

describe("the hot-key scenario", () => {
  it("finds conflicts but no lost update, and stops its stack", async ({ expect, signal }) => {
    const dataDir = createTempDir();
    await prepareDataDir(dataDir);
    const journeys = (await discoverJourneys()).filter(({ meta }) =>
      [...MEASURED, "session-store"].includes(meta.pattern),
    );
    // Every caller makes at least one call, however short the time is.
    const plan = { dataDir, rounds: 1, durationMs: { optimistic: 1, lock: 1, atomic: 200 } };
    const record = await measureHotKey({ journeys, seed: 1, log: () => {}, signal }, plan);
    expect(hotKeyRecordSchema.parse(record)).toMatchObject({ failures: [], doubts: [] });
    const isolates = record.repeats.map((one) => [
      subjectName(one),
      new Set(one.calls.isolate).size,
    ]);
    expect(Object.fromEntries(isolates)).toEqual({
      "bloom-sstable": 3,
      "bloom-sstable (spread)": 16,
      "bloom-sstable (increment)": 3,
      "bloom-sstable (increment, spread)": 16,
      "distributed-lock": 3,
      leaderboard: 3,
    });
    const increments = record.repeats.filter(({ method }) => method === "increment");
    expect(new Set(increments.flatMap(({ calls }) => calls.rejections))).toEqual(new Set([0]));
    expect(readStack(dataDir)).toBeNull();
  });
});
