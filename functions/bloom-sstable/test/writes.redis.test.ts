import { Hono } from "hono";
import { expect } from "vitest";
import * as z from "zod";
import { DEFAULT_SIZES } from "../../../durable-objects/bloom-sstable/size-settings.ts";
import { TestStore } from "../../../durable-objects/bloom-sstable/test/store.ts";
import type {
  StoreIncrement,
  StoreWrite,
} from "../../../durable-objects/bloom-sstable/write-types.ts";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import {
  describeWrites,
  firstWrite,
  type WriteDriver,
} from "../../../local/testing/write-contract.ts";
import type { AppEnv } from "../../http/app-env.ts";
import { toHono } from "../../http/hono-routes.ts";
import { createMountableApp } from "../../http/mountable-routes.ts";
import { bloomSstableRoutes } from "../http/routes.ts";

const Reply = z.object({
  version: z.string().nullable().default(null),
  value: z.number().optional(),
  outcome: z.enum(["not_applied", "unknown"]).optional(),
});

// The store here is the Durable Object's engine on SQLite, not Redis. Faults are injected into the calls to it.
const createDriver = (kind: "put" | "increment"): WriteDriver => ({
  cost: { roundTrips: 1, requests: 1 },
  async open(link) {
    const settings = { ...DEFAULT_SIZES };
    const store = new TestStore({ sql: nodeSql(), settings });
    const { lsm } = store;
    const write = async (asked: StoreWrite | StoreIncrement) => ({
      kind: "answered",
      answer: await link.carry("durable-object", () => lsm.write(asked)),
    });
    const env = { SSTABLE_STORE: { getByName: () => ({ write, applyIncrement: write }) } };
    let attempts = link.attempts(0);
    // The route would take its deadline from the machine's clock.
    const routes = new Hono<AppEnv>()
      .use(async (c, next) => {
        Object.defineProperty(c.get("deps"), "attempts", { get: () => attempts, set() {} });
        await next();
      })
      .route("/", toHono(bloomSstableRoutes));
    const app = createMountableApp(routes, {
      caller: () => ({ tenant: "test", scopes: ["read", "write"] }),
    });
    const increment = async () => {
      const key = crypto.randomUUID();
      return {
        async send(deadlineMs: number) {
          attempts = link.attempts(deadlineMs);
          const reply = await app.request(
            `/stores/s/keys/${key}/increment`,
            { method: "POST" },
            env,
          );
          const { outcome, value } = Reply.parse(await reply.json());
          if (outcome === undefined) expect(value).toBe(1);
          return outcome ?? "applied";
        },
        timesApplied: async () => Number(await store.get(key)),
      };
    };
    const put = async () => {
      const key = crypto.randomUUID();
      return firstWrite({
        async put(deadlineMs) {
          attempts = link.attempts(deadlineMs);
          const reply = await app.request(
            `/stores/s/keys/${key}`,
            { method: "PUT", body: "1" },
            env,
          );
          const { outcome, version } = Reply.parse(await reply.json());
          const isReplayed = reply.headers.has("Idempotency-Replayed");
          return (
            outcome ?? { kind: "written", version, isCreated: reply.status === 201, isReplayed }
          );
        },
        version: async () => (await lsm.get(key))?.sequence.toString() ?? null,
      });
    };
    const setFull = async (isFull: boolean) => {
      settings.storeBytes = isFull ? 0 : DEFAULT_SIZES.storeBytes;
    };
    return { next: { put, increment }[kind], setFull };
  },
});

describeWrites("a write of a key", createDriver("put"));
describeWrites("an increment", createDriver("increment"));
