/**
 * @module
 * Customers keep changing their carts and read them back immediately, each with a read-your-writes session. Another
 * reader reads all carts without one.
 */
import { signal } from "@preact/signals";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { isMoving, type Migration, type Shard, withSpare } from "./shards.ts";

export interface Cart {
  readonly customer: string;
  readonly key: string;
  /** The shard that served the latest read. */
  shard: string | null;
  /** The number of changes that the customer has made or seen. No later read may return fewer. */
  changes: number;
  headers: { readonly "Kv-Session"?: string };
}

const CUSTOMERS = ["Ada", "Ben", "Cleo", "Dan", "Eva", "Finn", "Gus", "Hana", "Ida", "Jon"];
const RECENT_READS_MAX = 30;
const FROM_REPLICA = { read: "replica" } as const;

const readColour = (isOld: boolean) => (isOld ? "var(--c5)" : "var(--soft)");

export class Shop {
  readonly carts: readonly Cart[];
  readonly shards = signal<readonly Shard[]>([]);
  /** Why the shards could not be listed, if the latest attempt failed. `shards` is then empty. */
  readonly problem = signal<string | null>(null);
  /** The current migration, or the last one since the panel was opened. */
  readonly migration = signal<Migration | null>(null);
  /** Checks that customers see their own changes. */
  readonly own = new InvariantCheck();
  /** How often the reader without a session saw a stale cart. */
  readonly older = signal(0);
  /** For each of the customers' recent reads, whether a replica served it. */
  readonly fromCopies = signal<readonly boolean[]>([]);
  readonly #context: DemoContext;

  constructor(context: DemoContext) {
    this.#context = context;
    this.carts = CUSTOMERS.map((customer) => {
      const key = `${context.prefix}/${customer}`;
      const cart: Cart = { customer, key, shard: null, changes: 0, headers: {} };
      context.addCleanup("DELETE /sharding-replica/keys/{key}", { path: { key } });
      context.every(700, async (count) => {
        if (count % 2 === 1) await this.#change(cart, count);
        if (cart.changes > 0) await this.#read(cart);
      });
      return cart;
    });
    context.every(500, () => this.#readAll());
    context.every(400, () => this.#pollShards());
  }

  async #change(cart: Cart, change: number): Promise<void> {
    const put = { path: { key: cart.key }, headers: cart.headers, body: String(change) };
    const { data, response } = await this.#context.kv.request(
      "PUT /sharding-replica/keys/{key}",
      put,
    );
    // A failed change may still have taken effect. A read then finds a higher count, never a lower one.
    if (data === undefined) return;
    keepSession(cart, response);
    cart.changes = change;
  }

  async #read(cart: Cart): Promise<void> {
    const { kv, trace } = this.#context;
    const get = { path: { key: cart.key }, query: FROM_REPLICA, headers: cart.headers };
    const { data, error, response } = await kv.request("GET /sharding-replica/keys/{key}", get);
    if (response === undefined || (error !== undefined && error.code !== "not_found")) return;
    keepSession(cart, response);
    const changesRead = Number((await data?.text()) ?? 0);
    const [shard = null, role] = response.headers.get("Kv-Served-By")?.split("/") ?? [];
    trace.tick("customers", readColour(changesRead < cart.changes));
    this.own.check(changesRead >= cart.changes);
    this.fromCopies.value = [...this.fromCopies.value, role === "replica"].slice(-RECENT_READS_MAX);
    [cart.shard, cart.changes] = [shard, Math.max(changesRead, cart.changes)];
  }

  async #readAll(): Promise<void> {
    const { kv, trace } = this.#context;
    const expectedChanges = this.carts.map(({ changes }) => changes);
    const keys = this.carts.map(({ key }) => key);
    const { data } = await kv.request("POST /sharding-replica/mget", {
      query: FROM_REPLICA,
      body: { keys },
    });
    if (data === undefined) return;
    const staleItems = data.items.filter(
      ({ status, valueBase64 = "" }, index) =>
        (status === 200 || status === 404) &&
        Number(atob(valueBase64)) < (expectedChanges[index] ?? 0),
    );
    this.older.value += staleItems.length;
    trace.tick("others", readColour(staleItems.length > 0));
  }

  async #pollShards(): Promise<void> {
    const { kv } = this.#context;
    const before = this.shards.value;
    const { data, error } = await kv.request("GET /sharding-replica/shards");
    const shards = data?.shards ?? [];
    this.shards.value = LOCAL_STACK ? withSpare(shards) : shards;
    this.problem.value = error?.detail ?? null;
    // `before` is included so that the migration is read once more after it ends, for the final figures.
    if (![...before, ...this.shards.value].some(isMoving)) return;
    const path = { migration: "latest" };
    const latest = await kv.request("GET /sharding-replica/migrations/{migration}", { path });
    if (latest.data !== undefined) this.migration.value = latest.data;
  }
}

function keepSession(cart: Cart, { headers }: Response): void {
  const session = headers.get("Kv-Session");
  if (session !== null) cart.headers = { "Kv-Session": session };
}
