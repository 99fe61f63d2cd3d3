/** @module The databases that fail in the outage scenario, how they fail, and the evidence that they did. */
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "@upstash/redis";
import * as z from "zod";
import type { StackFile } from "../../../local/stack/stack-file.ts";
import { sqlOverHttp } from "../../../shared/postgres/sql-over-http.ts";
import { ControlError, controlStack } from "../../runner/stack/control-stack.ts";
import type { OutageFault } from "./record.ts";
import { RESETS_PATH } from "./resettable-store.ts";

/** Except for `object`, the keys are the names that the control endpoint uses. The rates are calls per subject. */
export const DATABASES = {
  "node-1": { name: "one of three Redis nodes", perSecond: 40 },
  "shard-1-primary": { name: "the primary of one of three shards", perSecond: 40 },
  postgres: { name: "Postgres", perSecond: 40 },
  // Seven subjects share this pass. At the full rate, their retries would saturate a small machine.
  main: { name: "the only Redis", perSecond: 10 },
  object: { name: "its Durable Object", perSecond: 40 },
} as const;

export type DatabaseId = keyof typeof DATABASES;

export const canHaveFault = (database: DatabaseId, fault: OutageFault): boolean =>
  (database === "object") === (fault === "reset");

interface OutagePlan {
  readonly stack: StackFile;
  readonly workerUrls: readonly string[];
  readonly database: DatabaseId;
  readonly fault: OutageFault;
  readonly faultMs: number;
  readonly signal: AbortSignal;
}

export interface Outage {
  /** Resolves when the database is back. */
  run(): Promise<void>;
  /** Call it when the pass is over, because the stack takes a moment to reconnect to the database. */
  hasOccurred(): Promise<boolean>;
}

const MARKER = "outage_marker";
const RESETS = 5;

const faultsSchema = z.array(z.object({ id: z.string(), hits: z.int() }));

export async function prepareOutage(plan: OutagePlan): Promise<Outage> {
  const { stack, database: target, fault, faultMs, signal } = plan;
  if (fault === "hang") return prepareHang(plan);
  if (fault === "reset") return prepareResets(plan);
  const path = `/processes/${target}`;
  const readProcess = () => controlStack(stack, { method: "GET", path });
  const marker = target === "postgres" ? postgresMarker(stack) : redisMarker(stack, target);
  if (fault === "wipe") await marker.write();
  const { pid } = await readProcess();
  return {
    async run() {
      await controlStack(stack, { path: `${path}/kill`, body: { hold: true } });
      await sleep(faultMs, undefined, { signal });
      await controlStack(stack, { path: `${path}/${fault === "wipe" ? "wipe" : "start"}` });
    },
    async hasOccurred() {
      const now = await readProcess();
      const hasRestarted = now["state"] === "up" && now["pid"] !== pid;
      return hasRestarted && (fault === "kill" || (await marker.isGone()));
    },
  };
}

function prepareHang({ stack, database: target, faultMs, signal }: OutagePlan): Outage {
  let hits = 0;
  return {
    async run() {
      const { id } = await controlStack(stack, { path: "/faults", body: { target, kind: "hang" } });
      await sleep(faultMs, undefined, { signal });
      const { faults } = await controlStack(stack, { method: "GET", path: "/faults" });
      hits = faultsSchema.parse(faults).find((one) => one.id === id)?.hits ?? 0;
      await controlStack(stack, { method: "DELETE", path: `/faults/${id}` });
    },
    hasOccurred: async () => hits > 0,
  };
}

function prepareResets({ workerUrls, faultMs, signal }: OutagePlan): Outage {
  const callWorkers = (method: "GET" | "POST") =>
    Promise.all(
      workerUrls.map(async (url) => (await fetch(url + RESETS_PATH, { method, signal })).json()),
    );
  return {
    async run() {
      for (let done = 0; done < RESETS; done += 1) {
        await callWorkers("POST");
        await sleep(faultMs / RESETS, undefined, { signal });
      }
    },
    hasOccurred: async () => (await callWorkers("GET")).every((restarts) => Number(restarts) > 0),
  };
}

/** Data that no pattern knows about, so that none can restore it after a wipe. */
interface Marker {
  write(): Promise<unknown>;
  isGone(): Promise<boolean>;
}

function redisMarker({ redis: { main, nodes, shards } }: StackFile, target: DatabaseId): Marker {
  const servers = [main, ...nodes, ...shards.map(({ primary }) => primary)];
  const server = servers.find(({ id }) => id === target);
  if (server === undefined) throw new ControlError(`The local stack has no database ${target}.`);
  const redis = new Redis({ url: server.url, token: server.token, enableTelemetry: false });
  return {
    write: () => redis.set(MARKER, 1),
    isGone: async () => (await redis.exists(MARKER)) === 0,
  };
}

function postgresMarker({ postgres }: StackFile): Marker {
  if (postgres === null) throw new ControlError("The local stack has no Postgres.");
  const runSql = sqlOverHttp(postgres.url);
  const query = async (text: string) => {
    const result = await runSql([{ text, parameters: [] }], null);
    if (result.kind === "rows") return result.rows.flat();
    throw new ControlError(`The local Postgres did not run "${text}" (${result.kind}).`);
  };
  return {
    write: () => query(`CREATE TABLE ${MARKER} ()`),
    isGone: async () =>
      (await query(`SELECT 1 FROM pg_tables WHERE tablename = '${MARKER}'`)).length === 0,
  };
}
