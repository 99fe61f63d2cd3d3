/** @module The faults of the drill. Each injects a failure and returns a function that undoes it. */
import { Redis } from "ioredis";
import type { StackFile } from "../stack-file.ts";
import { callControl, callSql } from "../testing/stack-calls.ts";
import type { Customers, Use } from "./background-traffic.ts";

type Bindings = Readonly<Record<string, string>>;

export interface Scene {
  readonly stack: StackFile;
  readonly customers: Customers;
  readonly bindings: Bindings;
  /**
   * Restarts the Worker with these bindings changed. An empty value unsets a binding, and null leaves the Worker
   * stopped.
   */
  deploy(changed: Bindings | null): Promise<void>;
}

type Mend = () => Promise<unknown>;
type Begin = (scene: Scene) => Promise<Mend | undefined>;

export interface Fault {
  readonly name: string;
  /** The workload that runs during the fault. */
  readonly use: Use;
  /** Whether the fault breaks the store for every Worker, not just its own. */
  readonly isShared: boolean;
  /** The alert must fire even if no user is affected, as it does for a malformed secret. */
  readonly isAlwaysAlarm?: true;
  readonly begin: Begin;
}

async function control(stack: StackFile, method: string, path: string, body?: object) {
  const answer = await callControl(stack, method, path, body);
  if (answer.status >= 300) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  return answer.body;
}

type Break = (stack: StackFile, id: string) => Promise<Mend | undefined>;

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

const STORES: readonly (readonly [name: string, use: Use, ids: readonly string[]])[] = [
  ["main Redis", "main", ["main"]],
  ["Postgres", "postgres", ["postgres"]],
  ["two nodes", "nodes", ["node-1", "node-2"]],
  ["one node", "nodes", ["node-3"]],
  ["primary", "shards", ["shard-1-primary"]],
  ["replica", "shards", ["shard-2-replica-1"]],
];

const ofStores = STORES.flatMap(([store, use, ids]) =>
  Object.entries<Break>(BREAKS).map(([how, breakOne]): Fault => {
    const begin: Begin = async ({ stack }) => {
      const mends = await Promise.all(ids.map((id) => breakOne(stack, id)));
      return () => Promise.all(mends.map((mend) => mend?.()));
    };
    return { name: `${store} ${how}`, use, isShared: true, begin };
  }),
);

function deployed(name: string, use: Use, change: (bindings: Bindings) => Bindings | null): Fault {
  const begin: Begin = async ({ deploy, bindings }) => void (await deploy(change(bindings)));
  return { name, use, isShared: false, begin };
}

/** The secrets to break. `wrong` matches where to insert a character so that the value is well-formed but wrong. */
const SECRETS: readonly (readonly [name: string, use: Use, wrong?: RegExp])[] = [
  ["UPSTASH_REDIS_REST_TOKEN", "main", /^/g],
  ["DATABASE_URL", "postgres", /(?<=local:)/g],
  ["REDIS_NODES", "nodes", /(?<="token":")/g],
  ["REDIS_SHARDS", "shards", /(?<="token":")/g],
  ["UPSTASH_REDIS_REST_URL", "main"],
  ["API_KEYS", "objects"],
  ["SESSION_SECRETS", "main"],
];

const malformed = (name: string, use: Use): Fault => ({
  ...deployed(`${name} malformed`, use, () => ({ [name]: "not right" })),
  isAlwaysAlarm: true,
});

const ofSecrets = SECRETS.flatMap(([name, use, wrong]) => [
  ...(wrong === undefined
    ? []
    : [
        deployed(`${name} wrong`, use, (all) => ({ [name]: all[name]?.replace(wrong, "x") ?? "" })),
      ]),
  deployed(`${name} missing`, use, () => ({ [name]: "" })),
  malformed(name, use),
]);

export const FAULTS: readonly Fault[] = [
  ...ofStores,
  {
    name: "consumer stopped",
    use: "main",
    isShared: false,
    async begin({ customers }) {
      customers.isConsuming = false;
      return undefined;
    },
  },
  deployed("Worker and objects killed", "objects", () => null),
  ...ofSecrets,
  ...["CORS_ORIGINS", "SESSION_ORIGINS", "WEBHOOKS"].map((name) => malformed(name, "objects")),
];

/** Injects one of the transient problems of normal operation: a lost response, a database waking up, or a restart. */
export function hiccup(stack: StackFile, turn: number): Promise<unknown> {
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
