import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inject, it } from "vitest";
import { copyBundle } from "../../local/testing/processes/prepared-data.ts";
import { createTempDir } from "../../local/testing/temp-dir.ts";
import { resolveVersions } from "./builds.ts";
import { compareBundles, ROWS } from "./compare-versions.ts";

it("compares the working tree with the last commit that differs from it", { tags: ["git"] }, ({
  expect,
}) => {
  const cwd = createTempDir();
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.com", ...args], { cwd });
  const titles = (given = {}) => {
    const versions = resolveVersions({ commit: null, against: null, ...given }, cwd);
    return [versions.old, versions.new].map(({ title }) => title.replace(/^[0-9a-f]{7,} /, ""));
  };
  git("init", "--quiet");
  for (const title of ["one", "two", "three"]) git("commit", "--allow-empty", "-m", title);
  expect(titles()).toEqual(["two", "three"]);
  writeFileSync(join(cwd, "change"), "");
  expect(titles()).toEqual(["three", "the working tree"]);
  expect(titles({ against: "HEAD~2" })).toEqual(["one", "the working tree"]);
  expect(titles({ commit: "HEAD~" })).toEqual(["one", "two"]);
  expect(() => titles({ against: "mian" })).toThrow('git cannot find the commit "mian".');
});

it("runs every operation successfully on two Workers that share their stores", async ({
  expect,
}) => {
  const bundle = await copyBundle(createTempDir());
  const given = (name: string) => inject("workerBindings")[name] ?? "";
  const main = { url: given("UPSTASH_REDIS_REST_URL"), token: given("UPSTASH_REDIS_REST_TOKEN") };
  const stack = {
    key: inject("apiKey"),
    redis: { main },
    postgres: { url: given("DATABASE_URL") },
  };
  const { signal } = new AbortController();
  const results = await compareBundles({ old: bundle, new: bundle }, stack, {
    rows: ROWS,
    pairs: 1,
    isQuick: true,
    seconds: 0,
    log: () => {},
    signal,
  });
  expect([...results].map(([id, timings]) => [id, timings.length])).toEqual(
    ROWS.map(({ id }) => [id, 1]),
  );
  // Scripts pass these IDs to --only.
  const released =
    "cache-hit leaderboard-submit leaderboard-top lock-turn lsm-group lsm-inserts lsm-read lsm-write quorum-read quorum-write rate-check ring-read ring-write session-patch session-read shard-get shard-mget shard-put stream-poll-ack stream-produce";
  expect([...results.keys()]).toEqual(expect.arrayContaining(released.split(" ")));
});
