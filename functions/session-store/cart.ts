import type { CallerOperation } from "../../shared/kernel/idempotency.ts";
import { IDEMPOTENCY_KEY } from "../http/request/headers.ts";
import { FOREIGN_ID_RULE, isForeignId } from "../http/request/utf8-text.ts";
import type { Change } from "./changes.ts";
import { invalidArgumentError, rejectionError } from "./http/middleware-problems.ts";
import { QUANTITY_MAX } from "./lifetime-policy.ts";
import { cartItemField, type Session } from "./record.ts";
import type { UpdateOptions, UpdateSessionResult } from "./update.ts";

/**
 * The quantity of each item, by SKU.
 *
 * @inline
 */
type CartItems = Readonly<Record<string, number>>;

/**
 * The cart of a session, as `c.get("session").cart`. Each change is stored immediately, in one round trip, and applies
 * once even if a response from Redis is lost. It returns the whole cart.
 *
 * A rejected change throws Hono's `HTTPException`, with the same status and `code` that the cart's HTTP routes would
 * return: 400 `bad_name`, `bad_body` or `bad_header`, 401 `no_session`, 409 `cart_full`, 413 `too_large`, 422
 * `quantity_range` or `idempotency_mismatch`. While Redis is unavailable, it throws a 503. The error's `outcome`
 * describes the cart change. The HTTP response always reports `unknown`, because the route may have had other effects.
 */
export interface Cart {
  /** The quantity of each SKU, as this request last read or changed it. Needs no round trip. */
  readonly items: CartItems;
  /** The SKUs of `items`, in the order they were added. An object cannot preserve the order of numeric keys. */
  readonly skus: readonly string[];
  /**
   * Adds 1 to 999 (default 1). A negative quantity subtracts, and the item is removed at zero. A retry with the same
   * `idempotencyKey` adds nothing and returns the first result.
   */
  add(
    sku: string,
    quantity?: number,
    options?: { readonly idempotencyKey?: string | undefined },
  ): Promise<CartItems>;
  /** Sets the quantity, 1 to 999. */
  set(sku: string, quantity: number): Promise<CartItems>;
  /** Removes an item, whatever its quantity. It also succeeds if the item is not in the cart. */
  remove(sku: string): Promise<CartItems>;
  /**
   * Removes everything in `items`. Items that another tab has added since this request read the cart are kept, so
   * clearing the cart after a checkout loses nothing that was not ordered.
   */
  clear(): Promise<CartItems>;
}

type CartSnapshot = Pick<Session, "cart" | "version">;

export class SessionCart implements Cart {
  readonly #update: (params: UpdateOptions) => Promise<UpdateSessionResult>;
  #snapshot: CartSnapshot;

  constructor(
    snapshot: CartSnapshot,
    update: (params: UpdateOptions) => Promise<UpdateSessionResult>,
  ) {
    this.#snapshot = snapshot;
    this.#update = update;
  }

  get items(): CartItems {
    return Object.fromEntries(this.#snapshot.cart);
  }

  get skus(): readonly string[] {
    return this.#snapshot.cart.map(([sku]) => sku);
  }

  async add(...[sku, quantity = 1, options]: Parameters<Cart["add"]>): Promise<CartItems> {
    const name = parseSku(sku);
    if (!Number.isInteger(quantity) || !isQuantity(Math.abs(quantity))) {
      const rule = `must be an integer between -${QUANTITY_MAX} and ${QUANTITY_MAX}, and not 0`;
      throw invalidArgumentError("bad_body", `quantity ${rule}`);
    }
    const caller = toCallerOperation(sku, options?.idempotencyKey);
    return await this.#applyChanges([{ kind: "add", name, value: quantity }], caller);
  }

  async set(sku: string, quantity: number): Promise<CartItems> {
    const name = parseSku(sku);
    if (!isQuantity(quantity)) {
      throw invalidArgumentError(
        "bad_body",
        `quantity must be an integer between 1 and ${QUANTITY_MAX}`,
      );
    }
    return await this.#applyChanges([{ kind: "set", name, value: String(quantity) }]);
  }

  async remove(sku: string): Promise<CartItems> {
    return await this.#applyChanges([{ kind: "unset", name: parseSku(sku) }]);
  }

  async clear(): Promise<CartItems> {
    return await this.#applyChanges(
      this.#snapshot.cart.map(([sku, quantity]) => ({
        kind: "add",
        name: cartItemField(sku),
        value: -quantity,
      })),
    );
  }

  /** Replaces this cart's contents with those of another session's cart, after a sign-in. */
  become(other: SessionCart): void {
    this.#snapshot = other.#snapshot;
  }

  async #applyChanges(
    changes: readonly Change[],
    caller: CallerOperation | null = null,
  ): Promise<CartItems> {
    const result = await this.#update({ changes, caller, needsCart: true });
    if (result.kind === "version")
      throw new TypeError("unexpected version conflict in an unconditional cart update");
    if (result.kind !== "done") throw rejectionError(result.kind);
    // Accept only newer versions: a retry replays an old result, and concurrent changes finish in any order.
    if (Number(result.version) > Number(this.#snapshot.version)) this.#snapshot = result;
    return Object.fromEntries(result.cart);
  }
}

function parseSku(sku: string): Change["name"] {
  // A JavaScript caller can pass undefined.
  if (typeof sku === "string" && isForeignId(sku)) return cartItemField(sku);
  throw invalidArgumentError("bad_name", `sku ${FOREIGN_ID_RULE}`);
}

function isQuantity(quantity: number): boolean {
  return Number.isInteger(quantity) && quantity >= 1 && quantity <= QUANTITY_MAX;
}

/** Uses the same scope as the HTTP route, so an idempotency key applies once across the middleware and the route. */
function toCallerOperation(
  sku: string,
  idempotencyKey: string | undefined,
): CallerOperation | null {
  if (idempotencyKey === undefined) return null;
  // A JavaScript caller can pass null, which would otherwise become one idempotency key for all requests.
  if (typeof idempotencyKey !== "string" || !IDEMPOTENCY_KEY.pattern.test(idempotencyKey)) {
    throw invalidArgumentError("bad_header", `The idempotency key ${IDEMPOTENCY_KEY.rule}`);
  }
  return { idempotencyKey, scope: `cart/${sku}/add` };
}
