import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";

/** For a long run: `KILLS=200 npx vitest run functions/bloom-sstable/test/kills --testTimeout 0` */
const KILLS = Number(process.env["KILLS"] ?? 3);
const WRITERS = 8;
const BRIEF_MS = 300;
/** A flush comes after about 40 values of this size, so some kills hit flushes and compactions. */
const PADDING = "x".repeat(200_000);
/**
 * The minimum number of writes between two kills, even on a slow machine. Three kills then include at least one flush.
 */
const WRITES_A_LIFE = 20;
const BACK_WITHIN_MS = 20_000;
const KEY = "key";

let workers: WorkerProcesses;

beforeAll(async () => {
  const { url, token } = inject("redis");
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const apiKeys = [
    { id: "k", sha256, tenant: "t", scopes: ["read", "write", "admin", "operator"] },
  ];
  const bindings = {
    INSTANCE: `kills-${Date.now()}`,
    UPSTASH_REDIS_REST_URL: url,
    UPSTASH_REDIS_REST_TOKEN: token,
    API_KEYS: JSON.stringify(apiKeys),
  };
  workers = await startWorkerProcesses(bindings, [{}]);
});

afterAll(() => workers.stop());

async function call(method: string, path: string, body?: string, headers = {}) {
  const reply = await fetch(`${workers.urls[0]}/bloom-sstable/stores/s/${path}`, {
    method,
    headers: { Authorization: `Bearer ${KEY}`, "Kv-Deadline-Ms": "1000", ...headers },
    ...(body === undefined ? {} : { body }),
  });
  return {
    status: reply.status,
    version: reply.headers.get("ETag")?.slice(1, -1),
    text: await reply.text(),
  };
}

/** Reads as soon as the Worker responds again. */
async function read(path: string) {
  const untilMs = Date.now() + BACK_WITHIN_MS;
  for (;;) {
    const result = await call("GET", path).catch(() => null);
    if (result?.status === 200 || result?.status === 404) return result;
    if (Date.now() > untilMs) throw new Error(`the Worker answers ${result?.status}`);
    await sleep(50);
  }
}

/** Writes 1, 2, 3, … to its key until it is stopped. */
class Writer {
  readonly #key: string;
  issued = 0;
  /** The last acknowledged value. */
  acknowledged = 0;
  writes = 0;

  constructor(key: string) {
    this.#key = key;
  }

  async writeUntil(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      this.issued += 1;
      const result = await call("PUT", `keys/${this.#key}`, `${this.issued} ${PADDING}`).catch(
        () => null,
      );
      if (result?.status === 200 || result?.status === 201) {
        this.acknowledged = this.issued;
        this.writes += 1;
      } else await sleep(20);
    }
  }

  async stored(): Promise<number> {
    const { status, text } = await read(`keys/${this.#key}`);
    return status === 404 ? 0 : Number(text.split(" ")[0]);
  }
}

/** For each key in turn, writes a permanent value and then overwrites it with an expiring value. */
class BriefWriter {
  /** Keys whose second write was acknowledged. */
  readonly keys: string[] = [];
  #expiredMs = 0;

  async writeUntil(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const key = `brief-${this.keys.length}`;
      await call("PUT", `keys/${key}`, "old").catch(() => null);
      const result = await call("PUT", `keys/${key}?ttlMs=${BRIEF_MS}`, PADDING).catch(() => null);
      // Any attempt may have been applied, even by the restarted runtime, and must not expire between two listings.
      this.#expiredMs = Date.now() + BRIEF_MS;
      if (result?.status === 200) this.keys.push(key);
      else await sleep(20);
    }
  }

  async expired(): Promise<void> {
    await sleep(Math.max(0, this.#expiredMs - Date.now()));
  }
}

/** Repeatedly transfers 1 from `from` to `to`. A batch without a response is retried, even after a kill. */
class Mover {
  moved = 0;
  #open: { readonly body: string; readonly id: string } | null = null;

  async writeUntil(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const operations = await Promise.all([added("from", -1), added("to", 1)]);
      this.#open = { body: JSON.stringify({ operations }), id: crypto.randomUUID() };
      await this.settle(stop);
    }
  }

  async settle(stop?: AbortSignal): Promise<void> {
    while (this.#open !== null && !stop?.aborted) {
      const headers = { "Content-Type": "application/json", "Idempotency-Key": this.#open.id };
      const result = await call("POST", "batch", this.#open.body, headers).catch(() => null);
      if (result?.status === 200) this.moved += 1;
      if (result !== null && result.status < 500) this.#open = null;
      else await sleep(20);
    }
  }
}

/** Repeatedly increments `count`. An increment without a response is retried, even after a kill. */
class Counter {
  readonly values: number[] = [];
  #openKey: string | null = null;

  async writeUntil(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      this.#openKey = crypto.randomUUID();
      await this.settle(stop);
    }
  }

  async settle(stop?: AbortSignal): Promise<void> {
    while (this.#openKey !== null && !stop?.aborted) {
      const headers = { "Idempotency-Key": this.#openKey };
      const reply = await call("POST", "keys/count/increment", undefined, headers).catch(
        () => null,
      );
      if (reply?.status === 200) this.values.push(JSON.parse(reply.text).value);
      if (reply !== null && reply.status < 500) this.#openKey = null;
      else await sleep(20);
    }
  }
}

async function added(key: string, more: number) {
  const { status, text, version: ifVersion } = await read(`keys/${key}`);
  const ifAbsent = status === 404;
  return { put: { key, value: (ifAbsent ? 0 : Number(text)) + more, ifVersion, ifAbsent } };
}

async function listed(reverse: "true" | "false"): Promise<readonly string[]> {
  const keys: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const query: URLSearchParams = new URLSearchParams({ reverse, values: "false", cursor });
    const page = JSON.parse((await read(`keys?${query}`)).text);
    keys.push(...page.items.map(({ key }: { key: string }) => key));
    cursor = page.cursor;
  }
  return keys;
}

const writesOf = (writers: Writer[]): number =>
  writers.reduce((sum, { writes }) => sum + writes, 0);

describe("a store whose runtime is killed under load", { tags: "race" }, () => {
  it(`has every acknowledged write after each of ${KILLS} kills, no expired value, and each transfer and increment once`, async ({
    expect,
  }) => {
    const writers = Array.from({ length: WRITERS }, (_, at) => new Writer(`w${at}`));
    const brief = new BriefWriter();
    const movers = [new Mover(), new Mover()];
    const counters = [new Counter(), new Counter()];
    const moved = () => movers.reduce((sum, mover) => sum + mover.moved, 0);
    for (let kill = 0; kill < KILLS; kill += 1) {
      const stop = new AbortController();
      const enough = writesOf(writers) + WRITES_A_LIFE;
      const writing = [...writers, brief, ...movers, ...counters].map((writer) =>
        writer.writeUntil(stop.signal),
      );
      await sleep(300 + ((kill * 137) % 400));
      while (writesOf(writers) < enough || moved() === 0) await sleep(10);
      workers.kill(0);
      stop.abort();
      await Promise.all(writing);
      for (const [at, writer] of writers.entries()) {
        const stored = await writer.stored();
        expect(stored, `writer ${at}, kill ${kill}`).toBeGreaterThanOrEqual(writer.acknowledged);
        expect(stored, `writer ${at}, kill ${kill}`).toBeLessThanOrEqual(writer.issued);
      }
      for (const mover of movers) await mover.settle();
      const sums = [(await read("keys/from")).text, (await read("keys/to")).text];
      expect(sums.map(Number), `kill ${kill}`).toEqual([-moved(), moved()]);
      for (const counter of counters) await counter.settle();
      const counts = counters.flatMap(({ values }) => values).sort((a, b) => a - b);
      expect(counts, `kill ${kill}`).toEqual(counts.map((_, at) => at + 1));
      expect((await read("keys/count")).text, `kill ${kill}`).toBe(`${counts.length}`);
      await brief.expired();
      const keys = await listed("false");
      expect(await listed("true"), `kill ${kill}`).toEqual(keys.toReversed());
      const isBack = (key: string) => keys.includes(key);
      expect(brief.keys.filter(isBack), `kill ${kill}`).toEqual([]);
    }
    expect(brief.keys).not.toEqual([]);
    const { levels } = JSON.parse((await call("GET", "stats")).text);
    expect(levels.flatMap(({ tables }: { tables: number }) => tables)).not.toEqual([0]);
  });
});
