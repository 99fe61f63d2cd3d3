/**
 * @module
 * The consumers that this Worker has: those in its code, and those of WEBHOOKS. Sends and objects ask the same list, so
 * nothing about it is stored.
 */
import type { Message } from "../../../shared/client/consumer/poll-loop.ts";
import type { SettingFault } from "../../../shared/config/read-binding.ts";
import {
  type ConsumerSettings,
  DeclaredConsumer,
  type Webhook,
} from "../../../shared/config/webhooks.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";

export interface ConsumedMessage<Payload = unknown> extends Omit<Message, "payload" | "receipt"> {
  readonly payload: Payload;
  /** Whose topic it is. */
  readonly tenant: string;
}

export interface Handling<Env> extends Partial<ConsumerSettings> {
  /** @param signal aborted when the message is lost, and will be delivered again */
  handle(message: ConsumedMessage, env: Env, signal: AbortSignal): unknown;
}

/** By topic and group: a function, or settings with the function `handle`. */
export type Handlers<Env> = Readonly<
  Record<string, Readonly<Record<string, Handling<Env> | Handling<Env>["handle"]>>>
>;

export interface TopicName {
  readonly tenant: string;
  readonly topic: string;
}

export type ConsumerDefinition =
  | Webhook
  | (ConsumerSettings & Handling<unknown> & { readonly group: string });

/** The part of `Config`, whose own type cannot be in the package. */
interface Config {
  readonly webhooks: readonly Webhook[];
  readonly faults: { readonly webhooks: SettingFault | null };
}

const inCode = new Map<string, readonly ConsumerDefinition[]>();

/** The groups of `inCode` by topic, for senders in any copy of the package. Only the copy that declared a handler calls it. */
const groupsInCode = /* @__PURE__ */ isolateWide(
  "consumer-groups@1",
  () => new Map<string, readonly string[]>(),
);

/** @throws TypeError for a name or a setting that cannot be right, so that such a Worker does not start */
export function declare(handlers: Handlers<unknown>): void {
  for (const [topic, groups] of Object.entries(handlers)) {
    const declared = Object.entries(groups).map(([group, given]) => {
      const { handle, ...rest } = typeof given === "function" ? { handle: given } : { ...given };
      const wrong = (what: string) => new TypeError(`The consumer ${topic}.${group}: ${what}.`);
      if (typeof handle !== "function") throw wrong("it must be a function, or have one as handle");
      const settings = DeclaredConsumer.safeParse({ ...rest, topic, group });
      if (settings.success) return { ...settings.data, group, handle };
      const [issue] = settings.error.issues;
      throw wrong([...(issue?.path ?? []), issue?.message].join(": "));
    });
    inCode.set(topic, declared);
    groupsInCode.set(
      topic,
      declared.map(({ group }) => group),
    );
  }
}

/**
 * A handler in the code is for the topic of every tenant. A webhook for the same group takes its place.
 *
 * @throws NotConfigured when WEBHOOKS is malformed: then nobody knows who is waiting for a message
 */
export function consumersOf(
  config: Config,
  { tenant, topic }: TopicName,
): readonly ConsumerDefinition[] {
  if (config.faults.webhooks !== null) throw new NotConfigured(config.faults.webhooks);
  const webhooks = config.webhooks.filter((one) => one.tenant === tenant && one.topic === topic);
  const isLeft = ({ group }: ConsumerDefinition) => !webhooks.some((one) => one.group === group);
  return [...webhooks, ...(inCode.get(topic) ?? []).filter(isLeft)];
}

/** The groups that a send to this topic must wake. @throws NotConfigured like `consumersOf` */
export function groupsToWake(config: Config, name: TopicName): readonly string[] {
  const known = consumersOf(config, name).map(({ group }) => group);
  return [...new Set([...known, ...(groupsInCode.get(name.topic) ?? [])])];
}
