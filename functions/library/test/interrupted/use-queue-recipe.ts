/** @module Runs a recipe of `docs/recipes/` with `queue-host.ts`, in a runtime that a test can kill after any step. */
import { hash, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { type Miniflare, type Request, Response } from "miniflare";
import { beforeAll, expect, inject, onTestFinished } from "vitest";
import type { BackupOptions } from "../../../../local/cli/backup/backup-folder.ts";
import { exportAll } from "../../../../local/cli/backup/export-all.ts";
import { replaceStores } from "../../../../local/cli/backup/replace-stores.ts";
import { connect } from "../../../../local/cli/backup/target-client.ts";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/processes/miniflare.ts";
import { createTempDir } from "../../../../local/testing/temp-dir.ts";
import { createClient, storedName } from "../../../../shared/client/index.ts";

const KEY = "key-of-the-test";
/** Long enough for the alarm that revives a consumer after a crash. */
const RECOVERY = { timeout: 90_000, interval: 200 };

interface Names {
  readonly store: string;
  /** It also selects the example, if the page has several. */
  readonly topic: string;
}

/** Returns a function that starts the recipe for one test, with empty stores. */
export function useQueueRecipe(page: string, names: Names, edit = (code: string) => code) {
  let code: string;
  beforeAll(async () => {
    const examples = parseExamples(readFileSync(join(ROOT, "docs/recipes", page), "utf8"));
    const example = examples.find((each) => each.code.includes(names.topic));
    const source = `${edit(example?.code ?? "").replace("export default", "const recipe =")}
      import { withTooling } from "../../../tooling/index.ts";
      import { lineStreams as topics } from "../../../line-streams/index.ts";
      import { leaderboard as boards } from "../../../leaderboard/index.ts";
      import { AbortSignal, RecipeDate as Date, fetch, scheduler, setClock } from "./queue-host.ts";
      import { authenticate, emailTicket, runExport, sendDigest, sendReminder } from "./queue-host.ts";
      import { askModel, callAndLeave, emailLowBalance, verifyGame, verifyPayment } from "./queue-host.ts";
      export default withTooling({
        async fetch(request, env, ctx) {
          setClock(request);
          if (request.url.endsWith("?leaves")) return callAndLeave(request, ctx.exports.default);
          return request.url.endsWith("/clock") ? new Response() : recipe.fetch(request, env, ctx);
        },
      }, { patterns: [bloomSstable, topics, boards] });`.replace(
      /"edge-kv-patterns(?:\/consumers)?"/g,
      '"./queue-host.ts"',
    );
    code = await bundleSource((await transform(source, { loader: "ts" })).code, {
      dir: import.meta.dirname,
    });
  });
  return async () => {
    const recipe = new RunningRecipe(code, names);
    onTestFinished(() => recipe.kill());
    await recipe.start();
    return recipe;
  };
}

export class RunningRecipe {
  /** The requests that the recipe has sent to the outside world. */
  readonly received: { url: string; headers: Record<string, string>; body: string }[] = [];
  respond: (url: string) => Response = () => new Response();
  /** Every step takes effect, and then waits for this. */
  onStep: (step: string) => unknown = () => {};
  onWait: (ms: number) => unknown = () => {};
  /** The lines that the Worker has logged as errors. */
  readonly errors: string[] = [];
  /** The time on the recipe's clock from the next call on, which must not go back. Default: the real time. */
  now = 0;
  readonly #code: string;
  readonly #names: Names;
  readonly #folder = createTempDir();
  readonly #instance = randomUUID();
  readonly #hooks = new Map<string, () => Promise<unknown>>();
  #runtime: Miniflare | undefined;
  #origin = "";

  constructor(code: string, names: Names) {
    this.#code = code;
    this.#names = names;
  }

  async start(): Promise<void> {
    const apiKey = {
      id: "test",
      sha256: hash("sha256", KEY),
      tenant: "main",
      scopes: ["read", "write", "admin", "operator"],
    };
    const worker = {
      ...moduleWorker(this.#code),
      bindings: {
        ...inject("workerBindings"),
        INSTANCE: this.#instance,
        API_KEYS: JSON.stringify([apiKey]),
      },
      durableObjects: {
        SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
        STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true },
      },
      serviceBindings: {
        STEPS: async ({ url }: Request) => {
          const { pathname, searchParams } = new URL(url);
          const step = pathname.slice(1);
          if (step === "wait") await this.onWait(Number(searchParams.get("ms")));
          const hook = this.#hooks.get(step);
          this.#hooks.delete(step);
          await hook?.();
          await this.onStep(step);
          return new Response();
        },
        OUTSIDE: async (request: Request) => {
          const { url, headers } = request;
          this.received.push({
            url,
            headers: Object.fromEntries(headers),
            body: await request.text(),
          });
          return this.respond(url);
        },
      },
    };
    this.#runtime = startMiniflare([worker], {
      resourcePersistencePath: this.#folder,
      handleStructuredLogs: ({ level, message }) => {
        if (level === "error") this.errors.push(message);
      },
    });
    this.#origin = (await this.#runtime.ready).origin;
  }

  /** Miniflare ends its runtime with SIGKILL. */
  async kill(): Promise<void> {
    await this.#runtime?.dispose();
  }

  get kv() {
    return createClient({ url: `${this.#origin}/_kv`, key: KEY, deadlineMs: 30_000 });
  }

  get store() {
    return this.kv.store(this.#names.store);
  }

  get topic() {
    return this.kv.topic(this.#names.topic);
  }

  /** Returns as soon as the response has begun. */
  open(method: string, path: string, { body = "", user = "ann" } = {}) {
    const headers = { User: user, Now: `${this.now}` };
    return fetch(this.#origin + path, { method, body: body || null, headers });
  }

  async call(...request: Parameters<RunningRecipe["open"]>) {
    const response = await this.open(...request);
    return { status: response.status, text: await response.text() };
  }

  /** The next such step takes effect, but returns only after `meanwhile`. */
  pauseAfter(step: string, meanwhile: () => Promise<unknown>): void {
    this.#hooks.set(step, meanwhile);
  }

  /** Kills the runtime once `action` has led to this step, and restarts it on the same data. */
  async crashAfter(step: string, action: () => Promise<unknown>): Promise<void> {
    this.pauseAfter(step, () => new Promise(() => {}));
    void action().catch(() => {});
    await expect.poll(() => [...this.#hooks.keys()]).not.toContain(step);
    await this.kill();
    await this.start();
  }

  /** Waits until the messages of all batches have left the store. */
  async untilSent(store = this.#names.store): Promise<void> {
    const path = { store: await storedName(store) };
    const stats = () => this.kv.request("GET /bloom-sstable/stores/{store}/stats", { path });
    await expect.poll(async () => (await stats()).data?.outbox, RECOVERY).toEqual([]);
  }

  /** Sends the timers that were never sent, up to `until`, or repeats the timer of `key`. Returns how many it sent. */
  async sendTimers(body: { until?: number; key?: string } = {}, store = this.#names.store) {
    await this.call("POST", "/clock");
    const path = { store: await storedName(store) };
    const route = "POST /bloom-sstable/stores/{store}/timers/send";
    const { data, error } = await this.kv.request(route, { path, body });
    expect(error).toBeFalsy();
    return data?.sent;
  }

  /** Waits until every message of the topic that is due has been handled. */
  async settle(name = this.#names.topic): Promise<void> {
    await this.untilSent();
    const unhandled = async () => {
      const stats = await this.kv.topic(name).stats().catch(emptyIfMissing);
      const [{ lag, pending } = { lag: stats.length, pending: 0 }] = stats.groups;
      return lag + pending;
    };
    await expect.poll(unhandled, RECOVERY).toBe(0);
  }

  /** Sends timers as `sendTimers` does, and waits until they have been handled. */
  async runTimers(body: { until?: number; key?: string } = {}): Promise<void> {
    await this.sendTimers(body);
    await this.settle();
  }

  /** Backs up the stores, and returns a function that rolls them back to that backup. */
  async backUp(): Promise<() => Promise<unknown>> {
    const hooks = { log() {}, signal: new AbortController().signal };
    const options: BackupOptions = {
      ...hooks,
      file: join(createTempDir(), "backup"),
      copy: "recipe",
      // A restart changes the origin.
      clientOf: () =>
        connect({ ...hooks, url: `${this.#origin}/_kv`, key: KEY, hasResponded: true })(),
      tenants: ["main"],
      patterns: ["bloom-sstable"],
      onProgress() {},
    };
    await exportAll(options);
    return () => replaceStores(options, async () => true);
  }
}

function emptyIfMissing(error: { status?: number }) {
  if (error.status !== 404) throw error;
  return { length: 0, groups: [] };
}
