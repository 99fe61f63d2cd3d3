/**
 * @module
 * Rewinds and undoes with the real command, which is killed at a random request, while the platform's calls fail and writers
 * commit batches with messages and timers. `ROUNDS=50 PROPERTY_SEED=7 npm test -- rewind/test/kills` plays more, and others.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { HISTORY_FAULTS } from "../../../../shared/testing/history-fault.ts";
import { type Deployment, mainRedis } from "../../../testing/runbooks/deployment.ts";
import { checkpoint, setFault, WITH_HISTORY } from "../../../testing/runbooks/history.ts";
import { it } from "../../../testing/runbooks/rehearse.ts";

const SEED = Number(process.env["PROPERTY_SEED"] ?? 1);
const ROUNDS = Number(process.env["ROUNDS"] ?? 6);
const MAIN = join(import.meta.dirname, "../main.ts");
const STORES = [
  { tenant: "main", store: "a" },
  { tenant: "main", store: "b" },
  { tenant: "acme", store: "a" },
] as const;
type Store = (typeof STORES)[number];
const nameOf = ({ tenant, store }: Store) => `${tenant}/${store}`;

const CODE = `${WITH_HISTORY}
  export const StreamMonitor = consumers({
    sent: { log: ({ payload }) => console.log("sent " + payload) },
    due: { log: ({ payload }) => console.log("due " + payload.key) },
  });`;

/** Each order is one batch: a key with a timer, a message, and the count of orders. */
class Shop {
  readonly acknowledged = new Set<string>();
  readonly #app: Deployment;
  #next = 0;

  constructor(app: Deployment) {
    this.#app = app;
  }

  async order({ tenant, store }: Store): Promise<void> {
    const key = `order:${this.#next++}`;
    const timer = { topic: "due", at: Date.now() + 1_500 };
    await this.#app
      .client({ tenant })
      .store(store)
      .batch([{ put: { key, value: 1, timer } }], {
        increments: [{ key: "count" }],
        send: [{ topic: "sent", payload: key }],
      });
    this.acknowledged.add(key);
  }

  async orders({ tenant, store }: Store): Promise<string[]> {
    const { items } = await this.#app.client({ tenant }).store(store).list({ limit: 1_000 });
    const keys = items.map(({ key }) => key).filter((key) => key !== "count");
    if (items[0]?.value !== keys.length) throw new Error(`${store} holds part of a batch.`);
    return keys;
  }

  /** The orders in the finished exports below a path. */
  exported(pattern: string): string[] {
    const files = globSync(join(this.#app.dir, pattern)).filter((one) => !one.includes(".partial"));
    return files.flatMap((file) => readFileSync(file, "utf8").match(/order:\d+/g) ?? []);
  }
}

interface Step {
  readonly isApply: boolean;
  readonly isSent: boolean;
  readonly store: Store | undefined;
  readonly kill: () => void;
}

/** Runs the command through a proxy, which calls `onStep` before and after it forwards each request. */
async function startProxy(app: Deployment) {
  const inFlight = new Set<Promise<unknown>>();
  let running: { child: ChildProcess; onStep: (step: Step) => void } | undefined;
  const server = createServer((request, response) => {
    const { method = "GET", url = "", headers } = request;
    const store = STORES.find(
      (one) => url.includes(`/stores/${one.store}/`) && headers["kv-tenant"] === one.tenant,
    );
    const own = running;
    const isApply = method === "POST" && url.includes("/rewinds/");
    const step = (isSent: boolean) =>
      own?.onStep({ isApply, isSent, store, kill: () => own.child.kill("SIGKILL") });
    const forward = async () => {
      const body = await text(request);
      step(false);
      const { host: _, connection: __, ...rest } = headers;
      const reply = await fetch(app.url + url, {
        method,
        headers: { ...(rest as Record<string, string>), "accept-encoding": "identity" },
        ...(method === "POST" && { body }),
      });
      const content = await reply.text();
      step(true);
      response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(content);
    };
    const done = forward().catch(() => response.destroy());
    inFlight.add(done);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    async run(args: readonly string[], onStep: (step: Step) => void = () => {}) {
      const child = spawn(process.execPath, [MAIN, ...args, "--yes", "--target", target], {
        cwd: app.dir,
        env: { ...process.env, KV_KEY: app.key },
        stdio: ["ignore", "ignore", "pipe"],
      });
      running = { child, onStep };
      const [output] = await Promise.all([text(child.stderr), once(child, "exit")]);
      await Promise.all(inFlight);
      inFlight.clear();
      return { exitCode: child.exitCode, output };
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

const options = { tags: ["race"], timeout: 120_000 + ROUNDS * 60_000 };

it(
  `loses no write and no undo, wherever the command is killed (seed ${SEED})`,
  options,
  async ({ app, expect }) => {
    await app.deploy(mainRedis(await app.startRedis()), { code: CODE });
    await using proxy = await startProxy(app);
    const random = seededRandom(SEED);
    const below = (count: number) => Math.floor(random() * count);
    const shop = new Shop(app);
    const orderEverywhere = () => Promise.all(STORES.map((store) => shop.order(store)));
    const allOrders = () => Promise.all(STORES.map((store) => shop.orders(store)));
    const expectNoLoss = async () => {
      const kept = new Set([
        ...(await allOrders()).flat(),
        ...shop.exported("round*/*/*/*/*.jsonl"),
      ]);
      expect([...shop.acknowledged.difference(kept)], "acknowledged, and lost").toEqual([]);
    };

    /** Runs the command under fire, and returns whether it has succeeded. The choices are drawn first, so that they do not depend on the order of requests. */
    const runDisturbed = async (args: readonly string[]) => {
      // A run has about 50 steps, and the last dozen change something.
      const killAt = [below(40), 36 + below(20), Infinity][below(3)] ?? 0;
      const plans = new Map(
        STORES.map((store) => {
          const fault = HISTORY_FAULTS[below(3 * HISTORY_FAULTS.length)] ?? null;
          return [
            store,
            { fault, orderAt: below(200), delaysMs: [5 + below(30), 35 + below(30), below(200)] },
          ];
        }),
      );
      for (const [store, { fault }] of plans) await setFault(app, nameOf(store), fault);
      const writes: Promise<void>[] = [];
      let steps = 0;
      const { exitCode } = await proxy.run(args, ({ isApply, isSent, store, kill }) => {
        if (steps++ === killAt) kill();
        for (const [one, { orderAt, delaysMs }] of plans) {
          if (steps === orderAt) writes.push(shop.order(one));
          if (one === store && isApply && !isSent)
            writes.push(...delaysMs.map((ms) => sleep(ms).then(() => shop.order(one))));
        }
      });
      await Promise.all(writes);
      for (const store of STORES) await setFault(app, nameOf(store), null);
      await expectNoLoss();
      return exitCode === 0;
    };
    const finish = async (args: readonly string[]) => {
      const { exitCode, output } = await proxy.run(args);
      expect(exitCode, output).toBe(0);
      await expectNoLoss();
    };

    for (let round = 0; round < ROUNDS; round += 1) {
      await orderEverywhere();
      const good = await allOrders();
      const time = await checkpoint(app, ...STORES.map(nameOf));
      await orderEverywhere();
      const bad = await allOrders();
      const folder = `round${round}`;
      const [rewind, undo] = [
        ["--all", "--to", time, folder],
        ["--undo", folder],
      ] as const;

      const hasSucceeded = await runDisturbed(rewind);
      const isFinished = random() < 2 / 3;
      if (isFinished) {
        const before = await allOrders();
        if (!hasSucceeded) await finish(rewind);
        for (const [index, orders] of (await allOrders()).entries()) {
          const undone = bad[index]?.filter((key) => !good[index]?.includes(key)) ?? [];
          expect(orders).toEqual(expect.arrayContaining(good[index] ?? []));
          expect(orders.filter((key) => undone.includes(key))).toEqual([]);
          const wasRewound = !undone.some((key) => before[index]?.includes(key));
          if (wasRewound) expect(orders, "a store is rewound only once").toEqual(before[index]);
        }
      }
      // Without a record, the command was killed before it applied anything.
      if (globSync(join(app.dir, folder, "*/rewind.json")).length > 0) {
        if (!(await runDisturbed(undo))) await finish(undo);
      }
      for (const [index, orders] of (await allOrders()).entries())
        expect(orders, "after the undo").toEqual(expect.arrayContaining(bad[index] ?? []));
    }

    const surviving = (await allOrders()).flat();
    const missing = () =>
      surviving
        .flatMap((key) => [`sent ${key}`, `due ${key}`])
        .filter((line) => !app.log.includes(line));
    await expect.poll(missing, { timeout: 60_000 }).toEqual([]);
  },
);
