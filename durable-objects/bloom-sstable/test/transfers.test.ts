/**
 * @module
 * Clients transfer money between accounts with conditional batches. Meanwhile the store is flushed, compacted and
 * killed, and responses are lost. The recorded history must be linearizable.
 */
import { describe, it } from "vitest";
import { findDetectingSeed, RUNS } from "../../../local/testing/bug-detection-rate.ts";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { History } from "../../../shared/histories/history.ts";
import { checkLinearizable } from "../../../shared/histories/linearizability.ts";
import type { Model } from "../../../shared/histories/model.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { LsmStore } from "../lsm-store.ts";
import type { Sql } from "../rows/sql.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import type { BatchOperation, StoreBatch, StoreWritten } from "../write-types.ts";
import { TestStore } from "./store.ts";

const ACCOUNTS = ["a", "b", "c", "d"];
const CLIENTS = ["ann", "bob", "cid", "dan"];
const TURNS = 8;
const NOW_MS = 1_000_000;

/** An account with a zero balance has no key. */
type Accounts = Readonly<Record<string, { readonly sum: number; readonly version: string } | null>>;

interface Change {
  readonly key: string;
  readonly sum: number;
  /** Null means that the account must not exist. */
  readonly ifVersion: string | null;
}

type Call = "read" | readonly Change[];
type Answer =
  { readonly read: Accounts } | { readonly version: string } | { readonly refusedAt: number };

const BANK: Model<Accounts, Call, Answer> = {
  initial: Object.fromEntries(ACCOUNTS.map((key) => [key, null])),
  key: (accounts) => JSON.stringify(accounts),
  step(accounts, call, answer) {
    if (answer === null) return [];
    if (call === "read")
      return JSON.stringify(answer) === JSON.stringify({ read: accounts }) ? [accounts] : [];
    const at = call.findIndex(
      ({ key, ifVersion }) => (accounts[key]?.version ?? null) !== ifVersion,
    );
    if ("refusedAt" in answer) return answer.refusedAt === at ? [accounts] : [];
    if (at !== -1 || !("version" in answer)) return [];
    const changed = call.map(({ key, sum }) => [key, sum === 0 ? null : { sum, ...answer }]);
    return [{ ...accounts, ...Object.fromEntries(changed) }];
  },
};

interface Planted {
  readonly write?: (store: LsmStore, batch: StoreBatch) => Promise<StoreWritten>;
  readonly atKill?: (sql: Sql) => void;
}

/**
 * One run. The seed is its only source of randomness: the clock is frozen, and all pauses are turns of the event loop.
 */
async function scenario(
  seed: number,
  { write = (store, batch) => store.writeBatch(batch), atKill }: Planted = {},
) {
  const random = seededRandom(seed);
  const below = (count: number) => Math.floor(random() * count);
  const pause = async (turnsMax: number) => {
    for (let left = below(turnsMax); left > 0; left -= 1) await new Promise(setImmediate);
  };
  const sql = nodeSql();
  const tables = sqliteTables(sql);
  const storage: TableStorage = {
    ...tables,
    read: (...place) => pause(12).then(() => tables.read(...place)),
  };
  let store = new TestStore({ sql, storage, clock: () => NOW_MS });
  let ticks = 0;
  const history = new History<Call, Answer>(() => ++ticks);
  const seen = new Set<string>();

  /** Retries a call until its response arrives. */
  async function answerTo<Result>(call: (store: LsmStore) => Promise<Result>): Promise<Result> {
    for (;;) {
      const requested = store;
      const [reported] = await Promise.allSettled([call(requested.lsm)]);
      await pause(3);
      if (requested !== store) seen.add("killed");
      else if (reported.status === "rejected") throw reported.reason;
      else if (random() > 0.1) return reported.value;
    }
  }

  async function read(client: string): Promise<Accounts> {
    const pending = history.begin(client, "bank", "read");
    const found = await answerTo((lsm) => lsm.getMany(ACCOUNTS, 100));
    const accounts = ACCOUNTS.map((key, at) => {
      const entry = found[at]?.entry;
      return [key, entry ? { sum: entry.content?.value[0], version: `${entry.sequence}` } : null];
    });
    pending.ended({ read: Object.fromEntries(accounts) });
    return Object.fromEntries(accounts);
  }

  async function change(client: string, changes: readonly Change[]): Promise<void> {
    const pending = history.begin(client, "bank", changes);
    const operations = changes.map(
      ({ key, sum, ifVersion }): BatchOperation => ({
        key,
        content: sum === 0 ? null : { type: "", value: Uint8Array.of(sum) },
        condition:
          ifVersion === null ? { kind: "absent" } : { kind: "version", version: ifVersion },
      }),
    );
    const [id, isBrief] = [`op${ticks}`, random() < 0.5];
    const reported = await answerTo((lsm) => {
      const op = { id, body: "body", nonce: `${++ticks}.condition` };
      return write(lsm, { operations, op, isBrief, expiresAtMs: NOW_MS + 1 });
    });
    if (reported.kind !== "written" && reported.kind !== "refused") throw new Error(reported.kind);
    seen.add(reported.isReplayed ? `${reported.kind} before` : reported.kind);
    pending.ended(
      reported.kind === "written"
        ? { version: reported.version }
        : { refusedAt: Number(reported.version) },
    );
  }

  async function transfer(client: string): Promise<void> {
    const accounts = await read(client);
    const pick = (keys: readonly string[]) => keys[below(keys.length)] ?? "";
    const from = pick(ACCOUNTS.filter((key) => accounts[key]));
    const to = pick(ACCOUNTS.filter((key) => key !== from));
    const amount = 1 + below(accounts[from]?.sum ?? 0);
    const added = (key: string, more: number): Change => {
      return {
        key,
        sum: (accounts[key]?.sum ?? 0) + more,
        ifVersion: accounts[key]?.version ?? null,
      };
    };
    await change(client, [added(from, -amount), added(to, amount)]);
  }

  let isOver = false;
  async function trouble(): Promise<void> {
    while (!isOver) {
      await pause(8);
      const troubled = store;
      if (random() < 0.15) {
        atKill?.(sql);
        store = store.restarted();
      } else {
        const work = troubled.lsm.flush().then(() => troubled.lsm.work());
        background.push(work.catch((error) => troubled === store && Promise.reject(error)));
      }
      await new Promise(setImmediate);
    }
  }

  const background: Promise<unknown>[] = [];
  await change("bank", [{ key: "a", sum: 12, ifVersion: null }]);
  const troubles = trouble();
  await Promise.all(
    CLIENTS.map(async (client) => {
      for (let turn = 0; turn < TURNS; turn += 1) await transfer(client);
    }),
  ).finally(() => {
    isOver = true;
  });
  await Promise.all([troubles, ...background]);
  const sum = Object.values(await read("bank")).reduce(
    (all, account) => all + (account?.sum ?? 0),
    0,
  );
  return {
    sum,
    seen,
    verdict: checkLinearizable(BANK, history.operations(), { stepsMax: 100_000 }),
  };
}

const bare = ({ key, content }: BatchOperation): BatchOperation => ({ key, content });

const PLANTED: Readonly<Record<string, Planted>> = {
  "a batch of which only the first condition is judged": {
    write: (store, batch) => {
      const operations = batch.operations.map((one, at) => (at === 0 ? one : bare(one)));
      return store.writeBatch({ ...batch, operations });
    },
  },
  "a batch that is applied key by key": {
    async write(store, { operations, op, ...batch }) {
      let reported: StoreWritten = { kind: "full" };
      for (const [at, one] of operations.entries()) {
        reported = await store.writeBatch({
          ...batch,
          operations: [one],
          op: { ...op, id: `${op.id}-${at}` },
        });
        if (reported.kind === "refused") return { ...reported, version: `${at}` };
      }
      return reported;
    },
  },
  "an answer that a kill forgets": { atKill: (sql) => sql.run("DELETE FROM batches") },
};

describe("transfers between the keys of a store that is killed", { timeout: 3_600_000 }, () => {
  it("are linearizable, lose no money, and apply once however often they are sent", async ({
    expect,
  }) => {
    const all = new Set<string>();
    for (let seed = 1; seed <= RUNS / 4; seed += 1) {
      const { sum, seen, verdict } = await scenario(seed);
      expect([verdict, sum], `seed ${seed}`).toEqual([{ kind: "linearizable" }, 12]);
      for (const one of seen) all.add(one);
    }
    expect([...all].toSorted()).toEqual([
      "killed",
      "refused",
      "refused before",
      "written",
      "written before",
    ]);
  });

  it.for(Object.entries(PLANTED))("reveal %s", async ([name, planted], { expect }) => {
    const shows = async (seed: number) =>
      (await scenario(seed, planted)).verdict.kind === "violation";
    expect(await findDetectingSeed(name, shows)).not.toBeNull();
  });
});
