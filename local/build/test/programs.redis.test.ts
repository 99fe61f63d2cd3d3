import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, inject, it, onTestFinished } from "vitest";
import { readCodeBlocks } from "../../testing/pages/readme-examples.ts";
import { moduleWorker, startMiniflare } from "../../testing/processes/miniflare.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const ROOT = join(import.meta.dirname, "../../..");
const WITHIN = { timeout: 30_000, interval: 50 };

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "app"));
});
afterAll(() => installed?.remove());

/** Generates a key with `make-secret`, and returns the Worker's entry and the client's key. */
async function newKey() {
  const command = join(ROOT, "local/make-secret.ts");
  const made = await promisify(execFile)(process.execPath, [command, "API_KEYS"]);
  return { API_KEYS: made.stdout, key: made.stderr.trim().split(" ").at(-1) ?? "" };
}

async function startWorker(code: string, API_KEYS: string): Promise<string> {
  await writeFile(join(installed.folder, "orders.ts"), code);
  const bundle = await installed.bundle("orders.ts");
  const app = {
    ...moduleWorker(bundle.code),
    bindings: {
      ...inject("workerBindings"),
      INSTANCE: `programs-${crypto.randomUUID()}`,
      API_KEYS,
    },
    durableObjects: { STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true } },
  };
  const worker = startMiniflare([app]);
  onTestFinished(() => worker.dispose());
  return (await worker.ready).origin;
}

async function stopped(child: ChildProcess): Promise<void> {
  child.kill();
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
}

describe("the Worker with mounted routes and the Node program of docs/service.md", () => {
  it("work together: the Node program receives what the Worker sends", async ({ expect }) => {
    const { API_KEYS, key } = await newKey();
    const examples = await readCodeBlocks("docs/service.md");
    const [worker = "", consumer = ""] = examples.filter((code) => code.includes("purchases"));
    const url = await startWorker(worker, API_KEYS);
    const child = spawn(process.execPath, ["--input-type=module", "--eval", consumer], {
      cwd: installed.folder,
      env: { ...process.env, URL: url, KEY: key },
    });
    onTestFinished(() => stopped(child));
    let printed = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text: Buffer) => {
        printed += text;
      });
    const ordered = await fetch(`${url}/purchases`, { method: "POST", body: '{"book":"Dune"}' });
    expect([ordered.status, await ordered.text()]).toEqual([200, "ordered"]);
    await expect.poll(() => printed, WITHIN).toBe("mailing { book: 'Dune' }\n");
  });
});
