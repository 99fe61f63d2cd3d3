import { it } from "vitest";
import type { PatternId } from "../../../shared/patterns.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";
import { cacheNotice, describeExclusions } from "./restore-notices.ts";

const mountOf = (patterns: readonly PatternId[], redis = true) => ({
  patterns,
  databases: { redis, postgres: false },
});

const listed = (mount: ReturnType<typeof mountOf>, patterns: ExportablePattern[] | null = null) =>
  describeExclusions({ patterns, mount })
    .split("\n  - ")
    .slice(1)
    .map((line) => /\w+/.exec(line)?.[0]);

it("lists only the exclusions of the patterns that the app uses", ({ expect }) => {
  expect(listed(mountOf(["leaderboard"]))).toEqual(["idempotency"]);
  expect(listed(mountOf(["leaderboard", "session-store"]))).toEqual(["sessions", "idempotency"]);
  expect(listed(mountOf(["leaderboard", "distributed-lock"]))).toEqual(["locks", "idempotency"]);
});

it("lists a store's messages, but nothing about patterns that are not selected", ({ expect }) => {
  const mount = mountOf(["bloom-sstable", "session-store", "rate-limiting", "distributed-lock"]);
  expect(listed(mount, ["bloom-sstable"])).toEqual(["messages", "idempotency", "versions"]);
});

it("mentions neither messages nor cached values to an app without Redis", ({ expect }) => {
  const mount = mountOf(["bloom-sstable"], false);
  expect(listed(mount)).toEqual(["idempotency", "versions"]);
  expect(cacheNotice({ patterns: null, mount })).toEqual([]);
});
