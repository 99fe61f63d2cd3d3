/**
 * @module
 * Registers a store, because the platform cannot list Durable Objects by name. The registry is itself a store: the
 * object `<instance>`, with one key `<tenant>/<store>` per store.
 *
 * A store registers only once: before its first write or, if an earlier version created it, on its first call.
 */
import type { StoreWrite, StoreWritten } from "./write-types.ts";

const REGISTERED_KEY = "listed";
const WRITE_TIMEOUT_MS = 10_000;
const STORE_NAME = /^([^/]+)\/(.+\/.+)$/;

interface Stores {
  getByName(name: string): {
    write(write: StoreWrite): Promise<{ readonly kind: string; readonly answer?: StoreWritten }>;
  };
}

export class StoreRegistry {
  /** Whether the store is registered. Always true for the registry itself. */
  isDone: boolean;
  #pendingRegistration: Promise<void> | null = null;
  readonly #ctx: DurableObjectState;
  readonly #stores: () => Stores | undefined;

  constructor(ctx: DurableObjectState, stores: () => Stores | undefined) {
    this.#ctx = ctx;
    this.#stores = stores;
    this.isDone =
      !STORE_NAME.test(ctx.id.name ?? "") || ctx.storage.kv.get(REGISTERED_KEY) === true;
  }

  /** Registers the store. Concurrent calls share one write. Rejects if the registry does not accept the write. */
  add(): Promise<void> {
    this.#pendingRegistration ??= this.#write().finally(() => {
      this.#pendingRegistration = null;
    });
    return this.#pendingRegistration;
  }

  async #write(): Promise<void> {
    const [, instance = "", key = ""] = STORE_NAME.exec(this.#ctx.id.name ?? "") ?? [];
    const id = crypto.randomUUID().replaceAll("-", "");
    const reply = await this.#stores()
      ?.getByName(instance)
      .write({
        key,
        content: { type: "text/plain", value: new Uint8Array() },
        op: { id, body: "", nonce: id },
        condition: { kind: "none" },
        expiresAtMs: Date.now() + WRITE_TIMEOUT_MS,
      });
    if (reply?.answer?.kind !== "written")
      throw new Error("Could not add this store to the registry of stores. Retry the write.");
    this.#ctx.storage.kv.put(REGISTERED_KEY, true);
    this.isDone = true;
  }
}
