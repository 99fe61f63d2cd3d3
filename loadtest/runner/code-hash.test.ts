import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { it, onTestFinished } from "vitest";
import { codeSha256 } from "./code-hash.ts";

it("the code hash changes with the sources but not with pages or results, even without git", ({
  expect,
}) => {
  const root = mkdtempSync(join(tmpdir(), "kv-code-hash-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const changesHash = (path: string, text: string) => {
    const before = codeSha256(root);
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
    return codeSha256(root) !== before;
  };
  expect(changesHash("functions/leaderboard/lua/submit.lua", "return 1")).toBe(true);
  expect(changesHash("functions/leaderboard/lua/submit.lua", "return 2")).toBe(true);
  expect(changesHash("loadtest/journeys/leaderboard.ts", "")).toBe(true);
  expect(changesHash("package-lock.json", "{}")).toBe(true);
  expect(changesHash("functions/leaderboard/README.md", "# Leaderboard")).toBe(false);
  expect(changesHash("loadtest/results/a/run.json", "{}")).toBe(false);
});
