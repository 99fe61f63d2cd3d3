/**
 * @module
 * Limits the background refreshes of one Worker request, which share its connections and subrequests with its own calls.
 *
 * Invariants:
 * 1. Each request has its own queue, so a hanging source delays no other request.
 * 2. A waiting refresh holds nothing. If its request ends or has used up its turns, a later read refreshes the value.
 * 3. Turns are drawn at random. In any fixed order, the same failing values could use up the time of every request.
 */
import { endOfTick } from "../../../kernel/batching/tick.ts";
import { isolateWide } from "../../../kernel/isolate-wide.ts";
import { after, type Random } from "../../../kernel/time.ts";
import { clock } from "../../platform/platform.ts";
import { LOAD_MS_MAX } from "./lease.ts";

/** Leaves connections free even if each loader opens two. */
const TURNS_MAX = 2;
/**
 * Each takes up to three subrequests, to the source and to Redis. The library can neither count the app's own nor tell when
 * it has responded, so it leaves three quarters of the Free plan's 50.
 */
const TURNS_PER_REQUEST = 4;
/** A request that still reads expired values after this long is a long-running job, and gets its turns again. */
const RENEWAL_MS = 60_000;
/** As many reads as fit into one request to Postgres. */
const REFRESHES_PER_TURN_MAX = 32;
const WAITING_MAX = 1_000;

/** Gives up a refresh's share of its turn. Further calls have no effect. */
type EndTurn = () => void;

interface Waiter {
  readonly key: string;
  readonly resolve: (endTurn: EndTurn | null) => void;
}

const queues = /* @__PURE__ */ isolateWide(
  "refresh-queues@1",
  () => new WeakMap<object, RefreshQueue>(),
);

/**
 * Waits until a refresh may start. Returns null if it gets no turn.
 *
 * @param key waiting refreshes with the same key share a turn, so together they must need only one connection
 */
export function awaitTurn(request: object, key: string, random: Random): Promise<EndTurn | null> {
  const queue = queues.get(request) ?? new RefreshQueue(random);
  queues.set(request, queue);
  return new Promise((resolve) => queue.add({ key, resolve }));
}

class RefreshQueue {
  readonly #random: Random;
  /** In random order. */
  #waiting: Waiter[] = [];
  readonly #turns = new Set<object>();
  #turnsLeft = 0;
  #renewsAtMs = Number.NEGATIVE_INFINITY;

  constructor(random: Random) {
    this.#random = random;
  }

  add(waiter: Waiter): void {
    const nowMs = clock();
    if (nowMs >= this.#renewsAtMs) {
      this.#turnsLeft = TURNS_PER_REQUEST;
      this.#renewsAtMs = nowMs + RENEWAL_MS;
    }
    this.#waiting.splice(Math.floor(this.#random() * (this.#waiting.length + 1)), 0, waiter);
    if (this.#waiting.length > WAITING_MAX) this.#waiting.pop()?.resolve(null);
    void endOfTick().then(() => this.#advance());
  }

  #advance(): void {
    while (this.#waiting[0] && this.#turns.size < TURNS_MAX && this.#turnsLeft > 0)
      this.#startTurn(this.#waiting[0].key);
    if (this.#turnsLeft === 0) for (const waiter of this.#waiting.splice(0)) waiter.resolve(null);
  }

  #startTurn(key: string): void {
    const withKey = this.#waiting.filter((waiter) => waiter.key === key);
    const turn = new Set(withKey.slice(0, REFRESHES_PER_TURN_MAX));
    this.#waiting = this.#waiting.filter((waiter) => !turn.has(waiter));
    this.#turns.add(turn);
    this.#turnsLeft -= 1;
    const end = () => {
      expiry.cancel();
      this.#turns.delete(turn);
      this.#advance();
    };
    // Loaders that never settle must not stop the refreshes of a long-running job for good.
    const expiry = after(LOAD_MS_MAX, end);
    for (const waiter of turn) {
      waiter.resolve(() => {
        if (turn.delete(waiter) && turn.size === 0) end();
      });
    }
  }
}
