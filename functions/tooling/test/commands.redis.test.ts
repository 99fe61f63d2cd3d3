/** The commands against a user's Worker with the tooling mount, and the console in a real browser. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { build } from "esbuild";
import { beforeAll, describe, it, onTestFinished } from "vitest";
import { startConsole } from "../../../local/cli/console/server.ts";
import { findTarget } from "../../../local/cli/target/find-target.ts";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { launchBrowser } from "../../../local/testing/processes/browser.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { command, press } from "../../console/test/data-steps.ts";

const { redis } = useTestStores("redis");
const key = "key-of-the-owner";
const POLL = { timeout: 30_000 };

let url: string;
let bundled: readonly string[];

beforeAll(async () => {
  const { outputFiles, metafile } = await build({
    entryPoints: [join(import.meta.dirname, "app", "index.ts")],
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    loader: { ".lua": "text", ".sql": "text" },
    external: ["cloudflare:*", "node:*"],
  });
  bundled = Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs));
  const sha256 = createHash("sha256").update(key).digest("hex");
  const object = (className: string) => ({ className, useSQLite: true });
  const worker = {
    ...moduleWorker(outputFiles[0]?.text ?? ""),
    bindings: {
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      RATE_LIMIT_STORE: "durable-objects",
      SESSION_SECRETS: JSON.stringify({ k1: "s".repeat(43) }),
      API_KEYS: JSON.stringify([
        { id: "k", sha256, tenant: "main", scopes: ["read", "write", "admin", "operator"] },
      ]),
    },
    durableObjects: {
      LIMIT_COUNTER: object("LimitCounter"),
      SSTABLE_STORE: object("SstableStore"),
      STREAM_MONITOR: object("StreamMonitor"),
    },
  };
  const miniflare = startMiniflare([worker], QUIET);
  url = (await miniflare.ready).origin;
  return () => miniflare.dispose();
});

describe("a Worker with the tooling mount", () => {
  it("bundles no page and no other pattern", ({ expect }) => {
    const unused =
      /console|openapi\/(?:document|docs)|neondatabase|functions\/(?:cache-aside|leaderboard|monitoring)/;
    expect(bundled.filter((path) => unused.test(path))).toEqual([]);
  });

  it("is found by its own URL or the mount's, and a wrong URL is explained", async ({ expect }) => {
    for (const given of [`${url}/`, `${url}/_kv`]) {
      expect((await findTarget({ url: given, key })).url).toBe(`${url}/_kv`);
    }
    await expect(findTarget({ url, key: "wrong" })).rejects.toThrow("rejected the API key");
    await expect(findTarget({ url: `${url}/api`, key })).rejects.toThrow("has no tooling mount");
    await expect(findTarget({ url: `${url}/private`, key })).rejects.toThrow(
      /responded with status 401.*before any middleware/,
    );
    await expect(findTarget({ url: "localhost:8800", key })).rejects.toThrow("must be a URL");
  });

  it("passes smoke for the patterns that it serves", async ({ expect }) => {
    const args = [join(ROOT, "local/cli/smoke/main.ts"), "--target", url, "--key", key];
    const report = await new Promise((resolve) => {
      execFile(process.execPath, args, (_, stdout, stderr) => resolve(stdout + stderr));
    });
    expect(report).toMatch(/^4 passed, 0 failed$/m);
  });

  // Last, because the Worker remembers the outage.
  it("is operated from the console without typing a name", { tags: "browser" }, async ({
    expect,
  }) => {
    const [browser, { link, close }] = await Promise.all([
      launchBrowser(),
      startConsole({ url, key }),
    ]);
    onTestFinished(async () => void (await Promise.all([browser.close(), close()])));
    const setup = await fetch(`${url}/setup`, { method: "POST", headers: { Origin: url } });
    const Cookie = setup.headers.get("Set-Cookie")?.split(";", 1)[0] ?? "";
    const get = (path: string) => fetch(url + path, { headers: { Cookie } });
    const statusOf = async (path: string) => (await get(path)).status;
    const statuses = [await statusOf("/me"), await statusOf("/hello"), await statusOf("/hello")];
    expect(statuses).toEqual([200, 200, 429]);
    const stats = () =>
      fetch(`${url}/_kv/line-streams/topics/orders/stats`, {
        headers: { Authorization: `Bearer ${key}` },
      });
    await expect.poll(async () => await (await stats()).text(), POLL).toContain('"dead":1');

    const page = await browser.newPage();
    const open = async (...names: readonly (string | RegExp)[]) => {
      for (const name of names) await page.getByRole("link", { name }).click();
    };
    await page.goto(link);
    await open("orders 1 dead letter", "mails 1 dead letter");
    const sections = page.getByRole("navigation", { name: "Patterns" }).getByRole("link");
    expect(await sections.allTextContents()).toEqual([
      "Queues",
      "Sessions",
      "Rate limits",
      "Stores",
    ]);
    await page.getByText("Mailbox is full").waitFor();
    // The Worker's log names the message by its ID.
    await page.getByText(/^\d+-\d+-\d+$/).waitFor();
    await press(page, "Redrive");
    await expect.poll(async () => await (await get("/deliveries")).json(), POLL).toBe(2);

    await open("Sessions", "ada 1 session");
    await command(page, "End all sessions");
    await page.getByText("ada is not signed in anywhere.").waitFor();
    expect(await statusOf("/me")).toBe(401);

    await open("Rate limits", "hello 1 in 1 hour", /^ip:/);
    await command(page, "Reset");
    await page.getByText("Not limited.").waitFor();
    expect(await statusOf("/hello")).toBe(200);

    await open("Stores", "settings", "banner");
    await command(page, "Edit", { Value: '{"text":"Open"}' });
    await page.getByText("banner is saved.").waitFor();
    expect(await (await get("/banner")).json()).toEqual({ text: "Open" });

    // During an outage: a progress message, then one error for the list and one for all open views.
    await open("Queues", "orders", "mails");
    await page.getByText("No dead letters.").waitFor();
    const loading = page.getByRole("banner").getByText("Loading …");
    await loading.waitFor({ state: "detached" });
    redis.faults.add({ target: "main", kind: "refuse" });
    await press(page, "Refresh");
    await loading.waitFor();
    await loading.waitFor({ state: "detached" });
    const stale = expect.stringMatching(/^This is the last known state\. /);
    expect(await page.getByRole("alert").allTextContents()).toEqual([stale, stale]);
  });
});
