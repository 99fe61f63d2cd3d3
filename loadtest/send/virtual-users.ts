import type { ServerResponse } from "node:http";
import type { Order, SendOrder, Sent } from "../protocol/orders.ts";

/** The virtual users of k6: who waits for an order, who works, and which requests they sent. */
export class VirtualUsers {
  readonly sent: Sent[] = [];
  /** All requests have lower numbers. */
  nextIndex = 0;
  sentCount = 0;
  readonly #waiting = new Map<number, ServerResponse>();
  readonly #working = new Map<number, SendOrder>();
  readonly #watchers = new Set<() => void>();
  #isOver = false;
  #abandoned: Error | null = null;

  /** A user asks for its next order, and tells how many requests of the last one it sent. */
  arrive(user: number, count: number, reply: ServerResponse): void {
    const order = this.#working.get(user);
    this.#working.delete(user);
    if (order !== undefined && count > 0) {
      const { first, step } = order;
      this.sent.push({ first, step, count });
      this.sentCount += count;
      this.nextIndex = Math.max(this.nextIndex, first + step * (count - 1) + 1);
    }
    if (this.#isOver) answer(reply, { kind: "end" });
    else this.#waiting.set(user, reply);
    this.#changed();
  }

  /** Resolves when so many wait for an order. */
  present(users: number): Promise<void> {
    return this.#until(() => this.#waiting.size >= users);
  }

  /** Gives these orders to those who wait, and resolves when they are carried out. */
  carryOut(orders: readonly SendOrder[]): Promise<void> {
    const users = [...this.#waiting.keys()].toSorted((a, b) => a - b);
    for (const [place, order] of orders.entries()) {
      const user = users[place] ?? 0;
      const reply = this.#waiting.get(user);
      this.#waiting.delete(user);
      this.#working.set(user, order);
      if (reply) answer(reply, order);
    }
    return this.#until(() => this.#working.size === 0);
  }

  end(): void {
    this.#isOver = true;
    for (const reply of this.#waiting.values()) answer(reply, { kind: "end" });
    this.#waiting.clear();
  }

  /** Nobody will come any more: whoever waits for users gets this error. */
  abandon(error: Error): void {
    this.#abandoned ??= error;
    this.#changed();
  }

  #changed(): void {
    for (const watcher of this.#watchers) watcher();
  }

  #until(holds: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const look = () => {
        if (this.#abandoned === null && !holds()) return;
        this.#watchers.delete(look);
        if (this.#abandoned === null) resolve();
        else reject(this.#abandoned);
      };
      this.#watchers.add(look);
      look();
    });
  }
}

export const answer = (reply: ServerResponse, body: Order | object): void =>
  void reply.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
