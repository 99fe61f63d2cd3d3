import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, inject, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { startWorkerProcesses } from "../../../testing/processes/worker-processes.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";
import { createTransfer } from "../patterns/patterns.ts";
import { connect } from "../target-client.ts";

const KEYS = 1_000;
const folder = useTempDir();
let service: { readonly url: string; readonly key: string };

beforeAll(async () => {
  const bindings = { ...inject("workerBindings"), INSTANCE: `import-${crypto.randomUUID()}` };
  const worker = await startWorkerProcesses(bindings, [{}]);
  service = { url: `${worker.urls[0]}`, key: inject("apiKey") };
  return () => worker.stop();
});

// All nodes and shards are in one database here, so they share their pipelines.
describe.for([
  ["shards", "sharding-replica", { file: 1, restore: 1, merge: 1 }],
  ["ring", "coordinator-ring", { file: 2, restore: 3, merge: 4 }],
  ["quorum", "quorum-consistency", { file: 2, restore: 3, merge: 3 }],
  ["items", "cache-aside", { file: 2, restore: 2, merge: 1 }],
] as const)("an import of 1,000 keys into kv.%s", ([name, pattern, subrequestsPerBatch]) => {
  /** @param change rewrites the body of each response */
  async function importKeys(prefix: string, isBackup: boolean, change = (body: string) => body) {
    const file = join(folder, `${pattern}-${prefix}.jsonl`);
    const toLine = (key: string) =>
      name === "items" ? { id: key, value: 1 } : { key, value: "1" };
    const lines = Array.from({ length: KEYS }, (_, at) => JSON.stringify(toLine(`${prefix}${at}`)));
    writeFileSync(file, lines.join("\n"));
    const requests: { route: string; subrequests: number }[] = [];
    const { signal } = new AbortController();
    const connection = { ...service, hasResponded: true, log: () => {}, signal };
    const client = connect(connection, async (url, init) => {
      const response = await fetch(url, init);
      const [, count] = /requests=(\d+)/.exec(`${response.headers.get("Kv-Cost")}`) ?? [];
      const { pathname, search } = new URL(url);
      // The first write to a service is resent if the client has yet to learn its clock.
      if (response.status !== 409)
        requests.push({ route: `${init.method} ${pathname}${search}`, subrequests: Number(count) });
      return new Response(change(await response.text()), response);
    })();
    let kept = 0;
    const target = { pattern, store: "", prefix: "", isBackup };
    const transfer = createTransfer(client, { ...target, onKept: (count) => (kept += count) });
    const result = await transfer.importFrom({ file, copy: null, onProgress: () => {}, signal });
    expect(result).toMatchObject({ isComplete: true, records: KEYS });
    return { requests, kept };
  }

  it("takes ten requests, with few subrequests each", { timeout: 180_000 }, async () => {
    const kv = createClient({ ...service, deadlineMs: 50_000 });
    await kv[name].set("first", 1);
    // Redis has yet to cache the scripts, which costs more requests.
    const cold = [await importKeys("cold", true), await importKeys("cold", true)];
    for (const { subrequests } of cold.flatMap(({ requests }) => requests))
      expect(subrequests).toBeLessThanOrEqual(50);
    const runs = {
      file: await importKeys("file", false),
      restore: await importKeys("backup", true),
      merge: await importKeys("backup", true),
    };
    expect(Object.values(runs).map(({ kept }) => kept)).toEqual([0, 0, KEYS]);
    for (const kind of ["file", "restore", "merge"] as const) {
      const { requests } = runs[kind];
      expect(requests.map(({ route }) => route)).toEqual(Array(10).fill(`POST /${pattern}/mset`));
      // A slow node adds requests to some batches.
      const counts = requests.map(({ subrequests }) => subrequests);
      expect(Math.min(...counts), kind).toBe(subrequestsPerBatch[kind]);
      expect(Math.max(...counts), kind).toBeLessThanOrEqual(50);
    }
    expect(await kv[name].entry(`backup${KEYS - 1}`)).not.toBeNull();
  });

  it.for([
    ["unknown", `POST /${pattern}/mset?lateRetry=true`, 0],
    // The key was in fact written, so its single write finds it.
    ["not_applied", "PUT", 1],
  ] as const)("settles a key whose outcome is %s with %s", async ([outcome, route, kept]) => {
    let isChanged = false;
    const failOneKey = (body: string) => {
      if (isChanged || !body.includes('"status":201')) return body;
      isChanged = true;
      return body.replace('"status":201', `"status":503,"outcome":"${outcome}"`);
    };
    const run = await importKeys(outcome, true, failOneKey);
    expect(run.requests.filter((request) => request.route.startsWith(route))).not.toEqual([]);
    expect(run.kept).toBe(kept);
  });
});
