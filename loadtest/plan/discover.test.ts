import { readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, it } from "vitest";
import { useTempDir } from "../../local/testing/temp-dir.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { discoverJourneys } from "./discover.ts";
import { choosePatterns } from "./options.ts";

const JOURNEYS = join(dirname(fileURLToPath(import.meta.url)), "..", "journeys");

const folder = useTempDir();

const META = {
  pattern: "rate-limiting",
  workload: "w",
  verifies: "v",
  consistency: "linearizable",
  judgedBy: "tokens",
  operations: [{ id: "check", label: "Check", kind: "write", share: 1, storeCommands: 3 }],
  evidence: [],
  overheadRequests: 1,
  overheadCommands: 3,
};

describe("discovering journeys", () => {
  it("finds one journey per pattern, in a file named after the pattern", async ({ expect }) => {
    const journeys = await discoverJourneys();
    const files = readdirSync(JOURNEYS).filter(
      (name) => name.endsWith(".ts") && !name.endsWith(".d.ts"),
    );
    expect(journeys.map(({ path }) => basename(path)).sort()).toEqual(files.sort());
    for (const { path, meta } of journeys) expect(basename(path)).toBe(`${meta.pattern}.ts`);
    expect(new Set(journeys.map(({ meta }) => meta.pattern)).size).toBe(journeys.length);
    const known = PATTERNS.map((pattern): string => pattern.id);
    for (const { meta } of journeys) expect(known).toContain(meta.pattern);
  });

  it("finds a new pattern from one new file, whichever k6 modules it imports", async ({
    expect,
  }) => {
    writeFileSync(
      join(folder, "rate-limiting.ts"),
      `import { group as g, sleep } from "k6";\nimport http, { type Params } from "k6/http";\nimport { Trend } from "k6/metrics";\nexport const meta = ${JSON.stringify(META)};\nexport const used: unknown = [g, sleep, http, Trend] satisfies unknown[];\nexport type P = Params;\n`,
    );
    const journeys = await discoverJourneys(folder);
    expect(journeys.map(({ meta }) => meta.pattern)).toEqual(["rate-limiting"]);
  });

  it("names the file with an invalid meta, and the reason", async ({ expect }) => {
    const operations = [{ ...META.operations[0], share: 0.5 }];
    const bad = { ...META, pattern: "unheard-of", operations };
    writeFileSync(
      join(folder, "rate-limiting.ts"),
      `export const meta = ${JSON.stringify(bad)};\n`,
    );
    await expect(discoverJourneys(folder)).rejects.toThrow(
      /rate-limiting\.ts[\s\S]*(pattern|shares)/,
    );
  });

  it("selects patterns by name, and suggests the nearest name for an unknown one", ({ expect }) => {
    const available = [{ meta: { pattern: "cache-aside" } }, { meta: { pattern: "leaderboard" } }];
    expect(choosePatterns(available, null)).toHaveLength(2);
    expect(choosePatterns(available, ["leaderboard"])).toEqual([available[1]]);
    expect(() => choosePatterns(available, ["leaderbord"])).toThrow(/Did you mean leaderboard\?/);
  });
});
