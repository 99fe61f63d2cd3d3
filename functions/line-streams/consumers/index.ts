/**
 * @module
 * Consumers inside a Worker. An entry of its own, because it imports `cloudflare:workers`, which Node does not have.
 *
 * They need no class of their own in wrangler.toml: each group gets an object of the class `StreamMonitor`, beside the one of
 * its topic. Such an object only delivers, so its alarm is its own.
 */
import { StreamMonitor } from "../../../durable-objects/line-streams/stream-monitor.ts";
import { PushConsumer } from "./push-consumer.ts";
import { declare, type Handlers } from "./registry.ts";
import type { ConsumedGroup, ConsumerObject, WakeupResult } from "./schedule-wakeup.ts";

export { PermanentError } from "../../../shared/client/consumer/permanent-error.ts";
export type { ConsumedMessage } from "./registry.ts";

/**
 * Creates the class `StreamMonitor` that calls your functions with messages. Export it under that name, instead of the one of
 * `edge-kv-patterns/durable-objects`. A message is acknowledged when its function returns, and redelivered if it throws.
 *
 * @throws TypeError for a name or a setting that cannot be right
 *
 * @example
 * export const StreamMonitor = consumers({ orders: { retentionMs: 86_400_000, mails: (message) => sendMail(message.payload) } });
 */
export function consumers<Env = object>(handlers: Handlers<Env>): typeof StreamMonitor {
  declare(handlers);
  return DeliveringMonitor;
}

class DeliveringMonitor extends StreamMonitor implements ConsumerObject {
  readonly #pushConsumer = new PushConsumer(this.ctx, this.env);

  async expect(of: ConsumedGroup, forMs: number): Promise<WakeupResult> {
    return await this.#pushConsumer.expect(of, forMs);
  }

  async wake(): Promise<void> {
    await this.#pushConsumer.wake();
  }

  override async alarm(): Promise<void> {
    await (this.#pushConsumer.hasGroup ? this.#pushConsumer.alarm() : super.alarm());
  }
}
