/** The Sentry recipe of docs/on-call.md, as it stands, with the real SDK and a local collector. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, inject, it, onTestFinished } from "vitest";
import { bundleSource } from "../../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../testing/processes/miniflare.ts";
import { readRepositoryFile } from "../../../testing/rules/repository-files.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { sharedTarball } from "../installed-package.ts";

const TIMEOUT_MS = 10 * 60_000;
const isSelected = /\b(?:all|sentry)\b/.test(process.env["FRAMEWORKS"] ?? "");

async function bundleRecipe(): Promise<string> {
  const blocks = readRepositoryFile("docs/on-call.md").matchAll(/```js\n(.*?)```/gs);
  const [entry = "", middleware] = [...blocks].map(([, code]) => code);
  const app = `import * as Sentry from "@sentry/cloudflare";
    import { patterns } from "edge-kv-patterns";
    import { Hono } from "hono";
    ${middleware}
    export const sendMail = () => { throw new Error("The mail failed"); };
    app.post("/sign-in", async (c) => {
      await patterns(c.env).topic("orders").send(await c.req.parseBody());
      throw new Error("The sign-in failed");
    });`;
  const dir = createTempDir();
  await writeFile(join(dir, "app.js"), app);
  const { devDependencies } = JSON.parse(readRepositoryFile("package.json"));
  const packages = [
    await sharedTarball(),
    `hono@${devDependencies.hono}`,
    "@sentry/cloudflare@11.27.0",
  ];
  await promisify(execFile)("npm", [
    "install",
    "--prefix",
    dir,
    "--no-audit",
    "--ignore-scripts",
    ...packages,
  ]);
  return await bundleSource(entry, { dir });
}

it.runIf(isSelected)(
  "Sentry gets the errors of routes and consumers, but no password or cookie",
  { timeout: TIMEOUT_MS },
  async () => {
    const envelopes: string[] = [];
    const collector = createServer(async (request, response) => {
      envelopes.push(await text(request).catch(() => ""));
      response.end("{}");
    });
    await once(collector.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void collector.close());
    const SENTRY_DSN = `http://public@127.0.0.1:${(collector.address() as AddressInfo).port}/1`;
    const worker = {
      ...moduleWorker(await bundleRecipe()),
      bindings: {
        ...inject("workerBindings"),
        INSTANCE: `sentry-${crypto.randomUUID()}`,
        SENTRY_DSN,
      },
      additionalUnboundDurableObjects: [{ className: "StreamMonitor", useSQLite: true }],
    };
    const miniflare = startMiniflare([worker], QUIET);
    onTestFinished(() => miniflare.dispose());

    const secret = crypto.randomUUID();
    const response = await miniflare.dispatchFetch("http://app/sign-in", {
      method: "POST",
      headers: { Cookie: `__Host-sid=${secret}`, Authorization: `Bearer ${secret}` },
      body: new URLSearchParams({ password: secret }),
    });
    expect(await response.text()).toBe("Internal Server Error");
    await expect.poll(() => envelopes.join()).toContain("The sign-in failed");
    await expect.poll(() => envelopes.join()).toContain("The mail failed");
    expect(envelopes.join()).not.toContain(secret);
  },
);
