/** The commands against healthy deployments that do without a database. */
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, inject, it, onTestFinished } from "vitest";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { writeIndex } from "../backup-folder.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const ITEM = '{"id":"mug","value":1}\n';

it.for([
  ["app", /^UPSTASH_REDIS_REST/, "DATABASE_URL"],
  ["service", /^DATABASE_URL/, "UPSTASH_REDIS_REST_URL"],
] as const)(
  "no command raises the alert of the %s with only %s",
  async ([kind, names, missing]) => {
    const secrets = Object.entries(inject("workerBindings")).filter(([name]) => names.test(name));
    const target = await startTarget(kind, Object.fromEntries(secrets));
    onTestFinished(() => target.dispose());
    const { origin } = await target.ready;
    const cwd = createTempDir();
    mkdirSync(join(cwd, "items/main"), { recursive: true });
    writeFileSync(join(cwd, "items/main/cache-aside.jsonl"), ITEM);
    writeIndex(join(cwd, "items"), [
      {
        tenant: "main",
        pattern: "cache-aside",
        store: "",
        records: 1,
        sha256: hash("sha256", ITEM),
      },
    ]);
    const get = (path: string) =>
      fetch(origin + path, { headers: { Authorization: `Bearer ${OPERATOR_KEY}` } });
    // Unlike the health check, this first delivers the isolate's own counters.
    const alerts = async () => {
      const text = await (await get("/metrics")).text();
      return text.match(/^edge_kv_alarm.*/gm) ?? text;
    };

    for (const [line, code] of [
      ["backup/export.ts --all", 0],
      ["backup/export.ts --pattern cache-aside", 1],
      ["backup/import.ts --all items", 1],
      ["backup/import.ts --pattern cache-aside items/main/cache-aside.jsonl", 1],
      ["smoke/main.ts --pattern cache-aside", 1],
    ] as const) {
      const [script = "", ...args] = line.split(" ");
      const argv = [
        join(import.meta.dirname, "../..", script),
        ...args,
        "--target",
        origin,
        "--key",
        OPERATOR_KEY,
      ];
      const result = await new Promise((resolve) => {
        execFile(process.execPath, argv, { cwd }, (error, stdout, stderr) =>
          resolve({ code: error?.code ?? 0, output: stdout + stderr }),
        );
      });
      expect(result, line).toEqual({
        code,
        output: expect.stringContaining(`${missing} is not set.`),
      });
      expect(await alerts(), line).toEqual(["edge_kv_alarm 0"]);
    }

    // A program that really needs the database still raises it.
    await get(`${kind === "app" ? "/_kv" : ""}/cache-aside/items/mug`);
    expect(await alerts()).toEqual([expect.stringContaining("not_configured")]);
  },
);
