/** @module The faults of the drill. Each injects a failure and returns a function that undoes it. */
import { Redis } from "ioredis";
import type { StackFile } from "../stack-file.ts";
import { callControl, callSql } from "../testing/stack-calls.ts";
import type { BackgroundTraffic, Workload } from "./background-traffic.ts";

type Bindings = Readonly<Record<string, string>>;

export interface DrillContext {
  readonly stack: StackFile;
  readonly traffic: BackgroundTraffic;
  readonly bindings: Bindings;
  /**
   * Restarts the Worker with these bindings changed. An empty value unsets a binding, and null leaves the Worker
   * stopped.
   */
  deploy(changed: Bindings | null): Promise<void>;
}

type Undo = () => Promise<unknown>;
type Begin = (scene: DrillContext) => Promise<Undo | undefined>;

export interface Fault {
  readonly name: string;
  /** The workload that runs during the fault. */
  readonly use: Workload;
  /** Whether the fault breaks the store for every Worker, not just its own. */
  readonly isShared: boolean;
  /** The alert must fire even if no user is affected, as it does for a malformed secret. */
  readonly mustAlert?: true;
  readonly begin: Begin;
}

async function control(stack: StackFile, method: string, path: string, body?: object) {
  const response = await callControl(stack, method, path, body);
  if (response.status >= 300) throw new Error(`${path}: ${JSON.stringify(response.body)}`);
  return response.body;
}

type Break = (stack: StackFile, id: string) => Promise<Undo | undefined>;

const BREAKS = {
  async killed(stack, id) {
    await control(stack, "POST", `/processes/${id}/kill`, { hold: true });
    return () => control(stack, "POST", `/processes/${id}/start`);
  },
  async emptied(stack, id) {
    if (id !== "postgres") await control(stack, "POST", `/processes/${id}/wipe`);
    // Drop the tables, as in a new database. `wipe` would only empty them.
    else
      await callSql(stack, "DO $$ BEGIN DROP SCHEMA public CASCADE; CREATE SCHEMA public; END $$");
    return undefined;
  },
  async slow(stack, target) {
    const { id } = await control(stack, "POST", "/faults", {
      target,
      kind: "delay",
      delayMs: 3_000,
    });
    return () => control(stack, "DELETE", `/faults/${id}`);
  },
  async full(stack, id) {
    if (id === "postgres") {
      await callSql(stack, POSTGRES_FULL);
      return () => callSql(stack, "DROP FUNCTION is_full CASCADE");
    }
    const { main, nodes, shards } = stack.redis;
    const all = [
      main,
      ...nodes,
      ...shards.flatMap(({ primary, replicas }) => [primary, ...replicas]),
    ];
    const { port, token } = all.find((one) => one.id === id) ?? main;
    const limit = async (bytes: number) => {
      const redis = new Redis({ host: "127.0.0.1", port, password: token });
      await redis.config("SET", "maxmemory", bytes).finally(() => redis.disconnect());
    };
    await limit(1);
    return () => limit(0);
  },
} satisfies Record<string, Break>;

/** Makes every write fail with a disk-full error. */
const POSTGRES_FULL = `DO $$ BEGIN
  CREATE FUNCTION is_full() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
  CREATE TRIGGER is_full BEFORE INSERT OR UPDATE ON edge_kv_items FOR EACH ROW EXECUTE FUNCTION is_full();
END $$`;

const STORES: readonly (readonly [name: string, use: Workload, ids: readonly string[]])[] = [
  ["main Redis", "main", ["main"]],
  ["Postgres", "postgres", ["postgres"]],
  ["two nodes", "nodes", ["node-1", "node-2"]],
  ["one node", "nodes", ["node-3"]],
  ["primary", "shards", ["shard-1-primary"]],
  ["replica", "shards", ["shard-2-replica-1"]],
];

const storeFaults = STORES.flatMap(([store, use, ids]) =>
  Object.entries<Break>(BREAKS).map(([how, breakOne]): Fault => {
    const begin: Begin = async ({ stack }) => {
      const undos = await Promise.all(ids.map((id) => breakOne(stack, id)));
      return () => Promise.all(undos.map((undo) => undo?.()));
    };
    return { name: `${store} ${how}`, use, isShared: true, begin };
  }),
);

function configFault(
  name: string,
  use: Workload,
  change: (bindings: Bindings) => Bindings | null,
): Fault {
  const begin: Begin = async ({ deploy, bindings }) => void (await deploy(change(bindings)));
  return { name, use, isShared: false, begin };
}

/** The secrets to break. `wrong` matches where to insert a character so that the value is well-formed but wrong. */
const SECRETS: readonly (readonly [name: string, use: Workload, wrong?: RegExp])[] = [
  ["UPSTASH_REDIS_REST_TOKEN", "main", /^/g],
  ["DATABASE_URL", "postgres", /(?<=local:)/g],
  ["REDIS_NODES", "nodes", /(?<="token":")/g],
  ["REDIS_SHARDS", "shards", /(?<="token":")/g],
  ["UPSTASH_REDIS_REST_URL", "main"],
  ["API_KEYS", "objects"],
  ["SESSION_SECRETS", "main"],
];

const malformed = (name: string, use: Workload): Fault => ({
  ...configFault(`${name} malformed`, use, () => ({ [name]: "not right" })),
  mustAlert: true,
});

const secretFaults = SECRETS.flatMap(([name, use, wrong]) => [
  ...(wrong === undefined
    ? []
    : [
        configFault(`${name} wrong`, use, (all) => ({
          [name]: all[name]?.replace(wrong, "x") ?? "",
        })),
      ]),
  configFault(`${name} missing`, use, () => ({ [name]: "" })),
  malformed(name, use),
]);

export const FAULTS: readonly Fault[] = [
  ...storeFaults,
  {
    name: "consumer stopped",
    use: "main",
    isShared: false,
    async begin({ traffic }) {
      traffic.isConsuming = false;
      return undefined;
    },
  },
  configFault("Worker and objects killed", "objects", () => null),
  ...secretFaults,
  ...["CORS_ORIGINS", "SESSION_ORIGINS", "WEBHOOKS"].map((name) => malformed(name, "objects")),
];

/** Injects one of the transient problems of normal operation: a lost response, a database waking up, or a restart. */
export function injectTransientFault(stack: StackFile, turn: number): Promise<unknown> {
  const fault = (spec: object) => control(stack, "POST", "/faults", { count: 1, ...spec });
  const hiccups = [
    () => fault({ target: "main", kind: "drop-response" }),
    () => fault({ target: "postgres", kind: "delay", delayMs: 1_000 }),
    () => fault({ target: "shard-1-primary", kind: "drop-request" }),
    () => fault({ target: "postgres", kind: "delay", delayMs: 3_000 }),
    () => control(stack, "POST", "/processes/node-1/restart"),
  ];
  return hiccups[turn % hiccups.length]?.() ?? Promise.resolve();
}
