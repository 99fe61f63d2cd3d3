/** @module A user's Worker with the tooling mount, and its `console` command in a real browser, without a whole stack. */
import { createHash, randomUUID } from "node:crypto";
import type { Page } from "playwright-core";
import { onTestFinished } from "vitest";
import { startConsole } from "../../../local/cli/console/server.ts";
import { launchBrowser } from "../../../local/testing/processes/browser.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import type { TestRedis } from "../../../local/testing/stores/stores.ts";
import { useStarted } from "../../../local/testing/stores/use-test-stores.ts";
import { createClient } from "../../../shared/client/index.ts";
import { WAIT_MS } from "./in-browser.ts";

/** The scopes of each API key. All belong to `main`. */
const KEYS = {
  operator: ["read", "write", "admin", "operator"],
  admin: ["read", "write", "admin", "operator:read"],
  writer: ["line-streams:read", "line-streams:write"],
  reader: ["read"],
};

interface AppOptions {
  readonly source: string;
  readonly redis?: TestRedis | undefined;
  readonly vars?: Readonly<Record<string, string>>;
  /** The class of each Durable Object binding. */
  readonly objects: Readonly<Record<string, string>>;
}

async function startApp({ source, redis, vars, objects }: AppOptions) {
  const keys = Object.entries(KEYS).map(([id, scopes]) => {
    return { id, scopes, tenant: "main", sha256: createHash("sha256").update(id).digest("hex") };
  });
  const worker = {
    ...moduleWorker(await bundleSource(source, { dir: import.meta.dirname })),
    bindings: {
      ...(redis && { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }),
      ...vars,
      API_KEYS: JSON.stringify(keys),
      INSTANCE: randomUUID().slice(0, 8),
    },
    durableObjects: Object.fromEntries(
      Object.entries(objects).map(([name, className]) => [name, { className, useSQLite: true }]),
    ),
  };
  const miniflare = startMiniflare([worker], QUIET);
  return { url: (await miniflare.ready).origin, stop: () => miniflare.dispose() };
}

export function useAppConsole(options: AppOptions) {
  const app = useStarted(
    () => startApp(options),
    ({ stop }) => stop(),
  );
  const browser = useStarted(launchBrowser, (started) => started.close());
  return {
    get: (path: string) => fetch(app.url + path, { headers: { Authorization: "Bearer operator" } }),
    client: (tenant = "main") =>
      createClient({ url: `${app.url}/_kv`, key: "operator", tenant, deadlineMs: WAIT_MS }),
    /** Starts a console for the current test, and opens its link. */
    async open(key: keyof typeof KEYS, pinned?: { readonly tenant: string }): Promise<Page> {
      const { link, close } = await startConsole({ url: app.url, key, ...pinned });
      const profile = await browser.newContext();
      onTestFinished(() => profile.close().then(close));
      profile.setDefaultTimeout(WAIT_MS);
      const page = await profile.newPage();
      await page.goto(link);
      await page.locator(".tabs [aria-current]").first().waitFor();
      return page;
    },
  };
}
