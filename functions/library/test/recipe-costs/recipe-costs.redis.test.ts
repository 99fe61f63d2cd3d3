/** Counts what each recipe costs, as it stands on its page. `--update` rewrites the pages' tables. */
import { globSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { transform } from "esbuild";
import type { Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { COUNTS_PATH, type ObjectCounts } from "../../../../local/build/costs/object-counters.ts";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { type Example, parseExamples } from "../../../../local/testing/pages/page-examples.ts";
import {
  bundleSource,
  withLongFirstAttempt,
} from "../../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/processes/miniflare.ts";
import { readRepositoryFile } from "../../../../local/testing/rules/repository-files.ts";
import { commandsSoFar } from "../../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { OPERATIONS, type Operation, type Visitor } from "./operations.ts";

const ORIGIN = "https://app.example";
const HEADER =
  "| Operation | Durable Object requests | Rows written | Redis commands |\n|---|--:|--:|--:|\n";
const CLASSES = ["LimitCounter", "SstableStore", "StreamMonitor"];
/** Work after a response has ended once the counts have not changed for this long. */
const QUIET_MS = 200;
const SAMPLES_MAX = 9;

const { redis, direct } = useTestStores("redis");

async function start({ given, code }: Example): Promise<Miniflare> {
  const classes = CLASSES.filter((name) => new RegExp(`^export .*\\b${name}\\b`, "m").test(code));
  const source = `${given.join("\n").replaceAll(/\bid: "(?:ann|acme)"/g, "id: currentUser")}
    ${code
      .replace("export default", "const recipe =")
      .replace('"edge-kv-patterns/consumers"', '"./host.ts"')
      .replace(/^export (\{.*\}) from (.*);/m, "import $1 from $2; export $1;")}
    import { counting } from "../../../../local/build/costs/object-counters.ts";
    import { currentUser, host } from "./host.ts";
    export default counting(host(recipe), { ${classes} });`;
  const script = (await transform(source, { loader: "ts" })).code;
  const bundle = await bundleSource(script, { dir: import.meta.dirname });
  const worker = startMiniflare([
    {
      ...moduleWorker(withLongFirstAttempt(bundle)),
      bindings: {
        INSTANCE: crypto.randomUUID(),
        UPSTASH_REDIS_REST_URL: redis.url,
        UPSTASH_REDIS_REST_TOKEN: redis.token,
        SESSION_SECRETS: JSON.stringify({ test: crypto.randomUUID() }),
        BETTER_AUTH_SECRET: crypto.randomUUID(),
        RATE_LIMIT_STORE: "durable-objects",
      },
      durableObjects: Object.fromEntries(
        classes.map((className) => [
          className.replace(/\B[A-Z]/g, "_$&").toUpperCase(),
          { className, useSQLite: true },
        ]),
      ),
    },
  ]);
  onTestFinished(() => worker.dispose());
  return worker;
}

let visitors = 0;

function newVisitor(worker: Miniflare): Visitor {
  const id = `visitor-${1_000 + ++visitors}`;
  const address = `10.0.${visitors >> 8}.${visitors & 255}`;
  const cookies = new Map<string, string>();
  const send: Visitor["send"] = async (route, body, own) => {
    const [method = "", path] = route.split(" ");
    const headers = {
      "CF-Connecting-IP": address,
      "Content-Type": "application/x-www-form-urlencoded",
      Cookie: [...cookies.values()].join("; "),
      Origin: ORIGIN,
      User: id,
      ...own,
    };
    const response = await worker.dispatchFetch(ORIGIN + path, {
      method,
      headers,
      body: body || null,
      redirect: "manual",
    });
    for (const [pair = ""] of response.headers.getSetCookie().map((line) => line.split(";")))
      cookies.set(pair.slice(0, pair.indexOf("=")), pair);
    const text = await response.text();
    expect(response.status, `${route}: ${text}`).toBeLessThan(400);
    return text;
  };
  const host: Visitor["host"] = async (action, ...args) =>
    JSON.parse(await send(`POST /host/${action}`, JSON.stringify(args)));
  return { id, send, host };
}

async function countWhenQuiet(worker: Miniflare): Promise<number[]> {
  for (let last: number[] = []; ; await sleep(QUIET_MS)) {
    const objects = (await (
      await worker.dispatchFetch(ORIGIN + COUNTS_PATH)
    ).json()) as ObjectCounts;
    const counts = [objects.objectRequests, objects.rowsWritten, await commandsSoFar(direct)];
    if (isDeepStrictEqual(counts, last)) return counts;
    last = counts;
  }
}

/**
 * Returns the cheapest row that was counted twice, which leaves out first calls and occasional maintenance. It stops early
 * if the page has that row.
 */
async function measure(worker: Miniflare, { label, before, run }: Operation, page: string) {
  const rows = new Set<string>();
  const repeated: { row: string; total: number }[] = [];
  for (let sample = 0; sample < SAMPLES_MAX; sample++) {
    const visitor = newVisitor(worker);
    const prepared = await before?.(visitor);
    const start = await countWhenQuiet(worker);
    await run(visitor, prepared);
    const counts = (await countWhenQuiet(worker)).map((count, at) => count - (start[at] ?? 0));
    const row = `| ${label} | ${counts.join(" | ")} |\n`;
    if (rows.has(row) && page.includes(row)) return row;
    if (rows.has(row)) repeated.push({ row, total: counts.reduce((sum, count) => sum + count) });
    rows.add(row);
  }
  const [cheapest] = repeated.sort((a, b) => a.total - b.total);
  return cheapest?.row ?? expect.unreachable(`No two counts agree:\n${[...rows].join("")}`);
}

it("covers every recipe that serves requests", () => {
  const recipes = globSync("docs/recipes/*.md", { cwd: ROOT }).map((path) => basename(path, ".md"));
  expect(recipes.filter((name) => !(name in OPERATIONS))).toEqual(["delete-account"]);
});

it.for(Object.entries(OPERATIONS))("%s states its costs", async ([name, operations]) => {
  const path = `docs/recipes/${name}.md`;
  const page = readRepositoryFile(path);
  let table = HEADER;
  for (const [text, ofWorker] of Map.groupBy(operations, ({ worker = "" }) => worker)) {
    const example = parseExamples(page).find(({ code }) => code.includes(text));
    const worker = await start(example ?? expect.unreachable(`No example has "${text}".`));
    for (const operation of ofWorker) table += await measure(worker, operation, page);
  }
  expect(page).toContain(HEADER);
  const [above, below = ""] = page.split(HEADER);
  await expect(above + table + below.replace(/^(?:\|.*\n)*/, "")).toMatchFileSnapshot(
    join(ROOT, path),
  );
});
