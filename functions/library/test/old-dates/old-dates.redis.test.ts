/** The library in a Worker that has been running for years, without compatibility flags. */
import { build } from "esbuild";
import { beforeAll, inject, it, onTestFinished } from "vitest";
import { moduleWorker, startMiniflare } from "../../../../local/testing/processes/miniflare.ts";
import { toClassName } from "../../../../shared/config/exported-objects.ts";

const BINDINGS = [
  "LIMIT_COUNTER",
  "LOCK_SERVER",
  "QUORUM_KEEPER",
  "RING_COORDINATOR",
  "SHARD_DIRECTORY",
  "SSTABLE_STORE",
  "STREAM_MONITOR",
];

let code: string;

beforeAll(async () => {
  const contents = `export { app as default } from "./app.ts"; export * from "../../../../durable-objects/index.ts";`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: import.meta.dirname },
    bundle: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    loader: { ".lua": "text", ".sql": "text" },
    external: ["cloudflare:*", "node:*"],
    write: false,
  });
  code = outputFiles[0]?.text ?? "";
});

/** Returns the Worker's response for each of `uses`. */
async function resultsAt(compatibilityDate: string, uses: readonly string[]) {
  const worker = {
    ...moduleWorker(code),
    compatibilityDate,
    bindings: {
      ...inject("workerBindings"),
      INSTANCE: `old-${crypto.randomUUID().slice(0, 8)}`,
      RATE_LIMIT_STORE: "durable-objects",
    },
    durableObjects: Object.fromEntries(
      BINDINGS.map((name) => [name, { className: toClassName(name), useSQLite: true }]),
    ),
  };
  const miniflare = startMiniflare([worker]);
  onTestFinished(() => miniflare.dispose());
  const results: Record<string, unknown> = {};
  for (const use of uses) {
    const init = { method: "POST", headers: { "Sec-Fetch-Site": "same-origin" } };
    results[use] = await (await miniflare.dispatchFetch(`https://app/${use}`, init)).json();
  }
  return results;
}

it("works with every pattern at the oldest compatibility date", async ({ expect }) => {
  const uses =
    "store items ring quorum shards lock cached limiter board topic session upstash".split(" ");
  expect(await resultsAt("2024-04-03", [...uses, "response"])).toEqual({
    ...Object.fromEntries(uses.map((use) => [use, 2])),
    response: expect.stringContaining("cannot hold this Response"),
  });
});

it("logs a long wait for a load without its id, which may be a secret", async ({ expect }) => {
  const { deadlock } = await resultsAt("2024-04-03", ["deadlock"]);
  expect(deadlock).toContainEqual(expect.stringContaining("inside its own loader"));
  expect(String(deadlock)).not.toContain("secret");
});

it("names the setting to raise if the date is older", async ({ expect }) => {
  const uses = ["store", "ring", "shards", "lock", "limiter"];
  const error = expect.stringMatching(/^not_configured: .*compatibility_date to 2024-04-03/);
  expect(await resultsAt("2024-04-02", uses)).toEqual(
    Object.fromEntries(uses.map((use) => [use, error])),
  );
});
