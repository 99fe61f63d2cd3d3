/**
 * @module
 * The Worker of `npm run bench -- --transactions`. It runs the same transfers and timers against `kv.store`, and against a
 * plain Durable Object that uses SQL and its alarm.
 */
import { DurableObject } from "cloudflare:workers";
import { SstableStore } from "../../../../durable-objects/bloom-sstable/sstable-store.ts";
import { BATCH_MAX } from "../../../http/request/message.ts";
import { consumers } from "../../../line-streams/consumers/index.ts";
import { patterns } from "../../index.ts";

export const StreamMonitor = consumers({});

const TIMERS_PER_BATCH = 1_000;
const POLL_MS = 50;
const DAY_MS = 86_400_000;
/** The store whose rows are counted. */
const SLEEPER = "sleeper";
/** Far more than a wake runs. It bounds the memory while the store is loaded. */
const CURSORS_MAX = 1_000;

interface Bindings {
  readonly SSTABLE_STORE: DurableObjectNamespace<CountedStore>;
  readonly PLAIN_STORE: DurableObjectNamespace<PlainStore>;
  readonly INSTANCE: string;
}

/** Returns a function that tells how many rows this instance has read. */
function countRows({ id, storage: { sql } }: DurableObjectState): () => number {
  const cursors: { readonly rowsRead: number }[] = [];
  const exec = sql.exec.bind(sql);
  const counting = (query: string, ...values: unknown[]) => {
    const cursor = exec(query, ...values);
    if (cursors.length < CURSORS_MAX) cursors.push(cursor);
    return cursor;
  };
  if (id.name?.endsWith(SLEEPER)) Object.assign(sql, { exec: counting });
  return () => cursors.reduce((sum, { rowsRead }) => sum + rowsRead, 0);
}

export class CountedStore extends SstableStore {
  readonly #rowsRead: () => number;

  constructor(...[ctx, env]: ConstructorParameters<typeof SstableStore>) {
    const rowsRead = countRows(ctx);
    super(ctx, env);
    this.#rowsRead = rowsRead;
  }

  rowsRead(): number {
    return this.#rowsRead();
  }

  /** Waits until the only alarm is that of the timers, and so the compactions have ended. */
  async restart(): Promise<void> {
    while (((await this.ctx.storage.getAlarm()) ?? 0) < Date.now() + DAY_MS / 2)
      await scheduler.wait(POLL_MS);
    this.ctx.abort();
  }
}

/** What a Workers developer would write instead. Its timers are sent once, so a loss of Redis loses them. */
export class PlainStore extends DurableObject<Bindings> {
  readonly #rowsRead = countRows(this.ctx);
  readonly #sql = this.ctx.storage.sql;

  constructor(ctx: DurableObjectState, env: Bindings) {
    super(ctx, env);
    this.#sql.exec(`CREATE TABLE IF NOT EXISTS items (key TEXT PRIMARY KEY, value REAL, at REAL) WITHOUT ROWID;
      CREATE INDEX IF NOT EXISTS due ON items (at) WHERE at IS NOT NULL`);
  }

  get(key: string): number {
    const [row] = this.#sql.exec("SELECT value FROM items WHERE key = ?", key);
    return Number(row?.["value"] ?? 0);
  }

  transfer(from: string, to: string): void {
    const [debit, credit] = [this.get(from) - 1, this.get(to) + 1];
    this.#sql.exec(
      "REPLACE INTO items (key, value) VALUES (?, ?), (?, ?)",
      from,
      debit,
      to,
      credit,
    );
  }

  async setTimers(keys: readonly string[], at: number): Promise<void> {
    for (const key of keys) this.#sql.exec("REPLACE INTO items VALUES (?, 1, ?)", key, at);
    await this.ctx.storage.setAlarm(at);
  }

  override async alarm(): Promise<void> {
    const store = `${this.ctx.id.name}`;
    for (;;) {
      const query = "SELECT key, at FROM items WHERE at <= ? LIMIT ?";
      const due = this.#sql.exec(query, Date.now(), BATCH_MAX).toArray();
      if (due.length === 0) return;
      const messages = due.map((row) => ({ payload: { store, ...row } }));
      await patterns(this.env).topic(store).sendAll(messages);
      for (const { key } of due) this.#sql.exec("UPDATE items SET at = NULL WHERE key = ?", key);
    }
  }

  rowsRead(): number {
    return this.#rowsRead();
  }

  restart(): void {
    this.ctx.abort();
  }
}

interface Task {
  /** `transaction` and `batch` use `kv.store`. */
  readonly subject: string;
  /** The store, and also the topic of its timers. */
  readonly name: string;
  readonly count: number;
  /** The first number of the task's keys. */
  readonly first: number;
  readonly at: number;
}

/** Moves 1 between two keys of its own, `count` times. A batch knows their values without reading them. */
async function transfer(env: Bindings, { subject, name, count, first }: Task): Promise<number> {
  const [from, to] = [`from:${first}`, `to:${first}`];
  const [store, plain] = [patterns(env).store<number>(name), env.PLAIN_STORE.getByName(name)];
  for (let done = 1; done <= count; done += 1) {
    if (subject === "plain") await plain.transfer(from, to);
    else if (subject === "batch")
      await store.batch([{ put: { key: from, value: -done } }, { put: { key: to, value: done } }]);
    else {
      await store.transaction(async (tx) => {
        const [debit, credit] = await tx.getMany([from, to]);
        tx.set(from, (debit ?? 0) - 1);
        tx.set(to, (credit ?? 0) + 1);
      });
    }
  }
  return count;
}

async function countTrips(env: Bindings, task: Task): Promise<number> {
  let trips = 0;
  const counting = (objects: { getByName(name: string): object }) => ({
    getByName: (name: string) =>
      new Proxy(objects.getByName(name), {
        get:
          (stub, method) =>
          (...given: unknown[]) => {
            trips += 1;
            return Reflect.apply(Reflect.get(stub, method), stub, given);
          },
      }),
  });
  const objects = {
    SSTABLE_STORE: counting(env.SSTABLE_STORE),
    PLAIN_STORE: counting(env.PLAIN_STORE),
  };
  await transfer({ ...env, ...objects } as never, task);
  return trips / task.count;
}

async function setTimers(env: Bindings, { subject, name, count, first, at }: Task) {
  for (let done = 0; done < count; done += TIMERS_PER_BATCH) {
    const length = Math.min(TIMERS_PER_BATCH, count - done);
    const keys = Array.from({ length }, (_, index) => `hold:${first + done + index}`);
    const puts = keys.map((key) => ({ put: { key, value: 1, timer: { topic: name, at } } }));
    if (subject === "plain") await env.PLAIN_STORE.getByName(name).setTimers(keys, at);
    else await patterns(env, { deadlineMs: 50_000 }).store(name).batch(puts);
  }
  return count;
}

/** Returns how many milliseconds after `at` the topic had `count` messages. */
async function awaitTimers(env: Bindings, { name, count, at }: Task): Promise<number> {
  const topic = patterns(env).topic(name);
  await scheduler.wait(Math.max(0, at - Date.now()));
  // The topic does not exist before its first message.
  while (((await topic.stats().catch(() => null))?.length ?? 0) < count)
    await scheduler.wait(POLL_MS);
  return Date.now() - at;
}

/** Restarts the object, reads one key, and returns how many rows that took. */
async function wake(env: Bindings, { subject, name }: Task): Promise<number> {
  const stub = () =>
    subject === "plain"
      ? env.PLAIN_STORE.getByName(name)
      : env.SSTABLE_STORE.getByName(`${env.INSTANCE}/main/${name}`);
  // Aborting the object rejects the call.
  await stub()
    .restart()
    .catch(() => {});
  const store = subject === "plain" ? env.PLAIN_STORE.getByName(name) : patterns(env).store(name);
  if ((await store.get("hold:0")) !== 1) throw new Error("wrong result");
  return await stub().rowsRead();
}

async function balance(env: Bindings, { subject, name, first }: Task): Promise<number> {
  const store = subject === "plain" ? env.PLAIN_STORE.getByName(name) : patterns(env).store(name);
  return Number(await store.get(`to:${first}`));
}

const TASKS = { transfer, balance, countTrips, setTimers, awaitTimers, wake };

// biome-ignore lint/style/noDefaultExport: a Worker needs one.
export default {
  /** The path names a task, and the response is its figure. */
  async fetch(request, env) {
    const run = TASKS[new URL(request.url).pathname.slice(1) as keyof typeof TASKS];
    try {
      return Response.json(await run(env, await request.json()));
    } catch (error) {
      return new Response(String(error), { status: 500 });
    }
  },
} satisfies ExportedHandler<Bindings>;
