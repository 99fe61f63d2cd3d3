/** @module One rehearsal's app and databases. A deploy restarts the Worker, and keeps the data of its objects and bucket. */
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Miniflare, V4WorkerOptions } from "miniflare";
import { createClient } from "../../../shared/client/index.ts";
import { SERVICE_DEADLINE_MS_MAX } from "../../../shared/client/limits.ts";
import { reservePort } from "../../stack/supervisor/reserved-ports.ts";
import { keyHash } from "../../stack/supervisor/secrets.ts";
import { moduleWorker, startMiniflare } from "../processes/miniflare.ts";
import { startTestPostgres, type TestPostgres } from "../stores/stores.ts";
import { bundleApp, CLASSES, NO_CONSUMERS } from "./app-source.ts";
import { type Database, type DatabaseOptions, startDatabase } from "./database.ts";
import { type Output, runInShell } from "./shell.ts";

/** Variables and secrets. `undefined` removes one, and anything but a string is stored as JSON. */
export type Settings = Readonly<Record<string, unknown>>;

export interface Release {
  /** See `bundleApp`. */
  readonly code: string;
  /** Whether the bucket `SSTABLES` is bound. */
  readonly hasBucket: boolean;
  /** A second Worker, `jobs`, with the same settings. It uses its own objects, or those of the first. */
  readonly jobs?: { readonly code: string; readonly hasOwnObjects: boolean };
}

// biome-ignore lint/suspicious/noExplicitAny: the tests assert the shape of what a command prints
type Printed = any;

const HOST = "127.0.0.1";

/** The settings that make a database the main Redis. */
export const mainRedis = ({ address }: Database): Settings => ({
  UPSTASH_REDIS_REST_URL: address.url,
  UPSTASH_REDIS_REST_TOKEN: address.token,
});

/** The value of `REDIS_NODES` that makes these databases `node-1`, `node-2` and so on. */
export const redisNodes = (databases: readonly Database[]) =>
  databases.map(({ address }, index) => ({
    id: `node-${index + 1}`,
    role: index < 3 ? "voter" : "spare",
    ...address,
  }));

type Listed = Pick<Database, "address">;

/** An entry of `REDIS_SHARDS`. */
export const redisShard = (id: string, primary: Listed, ...replicas: readonly Listed[]) => ({
  id,
  primary: primary.address,
  replicas: replicas.map(({ address }, index) => ({ id: `replica-${index + 1}`, ...address })),
});

export class Deployment {
  /** The operator's working directory. The state of the objects and the bucket is in `state/`. */
  readonly dir = mkdtempSync(join(tmpdir(), "rehearsal-"));
  /** Has all scopes, and belongs to the tenant `main`. */
  readonly key = randomUUID();
  readonly url: string;
  /** The address of the second Worker, in a release that has one. */
  readonly jobsUrl: string;
  /** The lines that the Worker and its objects have logged, in all deploys. */
  readonly log: string[] = [];
  readonly #stops: (() => Promise<void>)[] = [];
  #runtime: Miniflare | null = null;
  #release: Release = { code: NO_CONSUMERS, hasBucket: false };
  #settings: Settings = {
    INSTANCE: "main",
    SESSION_SECRETS: { k1: randomUUID() },
    API_KEYS: [
      {
        id: "ops",
        sha256: keyHash(this.key),
        tenant: "main",
        scopes: ["read", "write", "admin", "operator"],
      },
    ],
  };

  private constructor(ports: { readonly app: number; readonly jobs: number }) {
    this.url = `http://${HOST}:${ports.app}`;
    this.jobsUrl = `http://${HOST}:${ports.jobs}`;
  }

  static async create(): Promise<Deployment> {
    return new Deployment({ app: await reservePort(), jobs: await reservePort() });
  }

  get settings(): Settings {
    return this.#settings;
  }

  async startRedis(options: DatabaseOptions = {}): Promise<Database> {
    const database = await startDatabase(mkdtempSync(join(this.dir, "redis-")), options);
    this.#stops.push(database.close);
    return database;
  }

  async startPostgres(): Promise<TestPostgres> {
    const postgres = await startTestPostgres();
    this.#stops.push(postgres.stop);
    return postgres;
  }

  /** Whatever is not named stays as it was in the last deploy. */
  async deploy(settings: Settings = {}, release: Partial<Release> = {}): Promise<void> {
    this.#settings = { ...this.#settings, ...settings };
    this.#release = { ...this.#release, ...release };
    const { code, hasBucket, jobs } = this.#release;
    const shared = {
      bindings: toBindings({
        ...("UPSTASH_REDIS_REST_URL" in this.#settings && { RATE_LIMIT_STORE: "redis" }),
        ...this.#settings,
      }),
      r2Buckets: hasBucket ? ["SSTABLES"] : [],
    };
    const workers: V4WorkerOptions[] = [
      { ...moduleWorker(await bundleApp(code)), ...shared, durableObjects: objectsOf("app") },
    ];
    if (jobs !== undefined) {
      workers.push({
        ...moduleWorker(await bundleApp(jobs.code)),
        ...shared,
        name: "jobs",
        durableObjects: objectsOf(jobs.hasOwnObjects ? "jobs" : "app"),
        unsafeDirectSockets: [{ host: HOST, port: portOf(this.jobsUrl) }],
      });
    }
    await this.stopWorker();
    this.#runtime = startMiniflare(workers, {
      host: HOST,
      port: portOf(this.url),
      resourcePersistencePath: join(this.dir, "state"),
      handleStructuredLogs: ({ message }) => void this.log.push(message),
    });
    await this.#runtime.ready;
  }

  async stopWorker(): Promise<void> {
    await this.#runtime?.dispose();
    this.#runtime = null;
  }

  /** The bucket `SSTABLES`, until the next deploy. */
  bucket(): ReturnType<Miniflare["getR2Bucket"]> {
    if (this.#runtime === null) throw new Error("The Worker is not running.");
    return this.#runtime.getR2Bucket("SSTABLES");
  }

  /** The library's methods, through the tooling mount. */
  client(options: { url?: string; tenant?: string; key?: string; deadlineMs?: number } = {}) {
    const defaults = { key: this.key, deadlineMs: SERVICE_DEADLINE_MS_MAX };
    return createClient({ url: `${this.url}/_kv`, ...defaults, ...options });
  }

  /** Runs a line in the operator's terminal, whatever its exit code. */
  attempt(line: string): Promise<Output> {
    const { dir: cwd, url, key } = this;
    return runInShell(line, { cwd, url, key, hosts: { app: url, site: url, jobs: this.jobsUrl } });
  }

  /** Returns all that the line prints. Throws if it exits with an error, which `kv` does not for an HTTP error. */
  async run(line: string): Promise<string> {
    const { exitCode, text } = await this.attempt(line);
    if (exitCode !== 0) throw new Error(`${line}\nexited with ${exitCode}:\n${text}`);
    return text;
  }

  /** Runs a line that prints JSON, such as a call of `kv`. */
  async json(line: string): Promise<Printed> {
    const text = await this.run(line);
    try {
      return JSON.parse(text);
    } catch {
      throw new Error(`${line}\ndid not print JSON:\n${text}`);
    }
  }

  /** The causes that `/health/ready` reports. */
  async alerts(): Promise<string[]> {
    const { alarms }: Printed = await (await fetch(`${this.url}/health/ready`)).json();
    return alarms.map(({ cause }: { cause: string }) => cause);
  }

  async close(): Promise<void> {
    await this.stopWorker();
    await Promise.all(this.#stops.map((stop) => stop()));
    rmSync(this.dir, { recursive: true, force: true });
  }
}

const portOf = (url: string) => Number(new URL(url).port);

function objectsOf(scriptName: string) {
  return Object.fromEntries(
    Object.entries(CLASSES).map(([name, className]) => [
      name,
      { className, scriptName, useSQLite: true },
    ]),
  );
}

function toBindings(settings: Settings): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => [name, typeof value === "string" ? value : JSON.stringify(value)]),
  );
}
