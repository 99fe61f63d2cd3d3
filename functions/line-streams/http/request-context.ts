import type { BoundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { TopicSign } from "../../../shared/protocols/metrics/health-signals.ts";
import type { Monitor } from "../../../shared/protocols/waiting/monitor.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { Call } from "../../http/endpoint.ts";
import type { Deps, Stores } from "../../runtime/deps.ts";
import { streamMonitor } from "../../runtime/stream-monitors.ts";
import { withWakeup } from "../consumers/schedule-wakeup.ts";
import {
  type IdleState,
  KNOWN_GROUPS,
  KNOWN_IDLE,
  KNOWN_TOPICS,
  type StreamsAccess,
} from "../context.ts";
import type { Group } from "../group-config.ts";
import type { Topic } from "../topic-config.ts";
import { TopicBody } from "./schema.ts";

interface Caller {
  readonly deps: Deps;
  readonly principal: Pick<Call["principal"], "tenant">;
  /** Set if the caller authenticated with a ticket. */
  readonly credential?: Call["credential"];
  readonly definition?: Call["definition"];
}

/** Creates the context for a request. */
export function accessOf(call: Caller): StreamsAccess {
  const { deps } = call;
  return new RequestAccess(call, deps);
}

/** Creates a context with its own deadline, for work that outlives the request's deadline. */
export function accessFor(call: Caller, deadlineMs: number): StreamsAccess {
  const { deps } = call;
  return new RequestAccess(call, deps.storesFor(deadlineMs));
}

/** A class with getters, so that each request creates only what it uses. */
class RequestAccess implements StreamsAccess {
  readonly #caller: Caller;
  readonly #deps: Deps;
  readonly #stores: Stores;
  readonly space: StreamsAccess["space"];

  constructor(caller: Caller, stores: Stores) {
    this.#caller = caller;
    this.#deps = caller.deps;
    this.#stores = stores;
    this.space = { instance: caller.deps.config.instance, tenant: caller.principal.tenant };
  }

  get redis(): RedisPort {
    return this.#stores.redis;
  }

  readonly sent = (): number => this.#stores.traffic.spent().requests;

  get attempts(): StreamsAccess["attempts"] {
    return this.#stores.attempts;
  }

  get newId(): StreamsAccess["newId"] {
    return this.#deps.newId;
  }

  get random(): StreamsAccess["random"] {
    return this.#deps.random;
  }

  get topics(): BoundedCache<Topic> {
    return this.#deps.caches.named("line-streams.topics", KNOWN_TOPICS);
  }

  get groups(): BoundedCache<Group> {
    return this.#deps.caches.named("line-streams.groups", KNOWN_GROUPS);
  }

  get definition(): StreamsAccess["definition"] {
    if (this.#caller.definition === undefined) return undefined;
    const { body, isStored } = this.#caller.definition;
    const { data } = TopicBody.safeParse(body);
    if (data === undefined) return null;
    const { partitions, maxLength = null, retentionMs = null } = data;
    return { partitions, maxLength, retentionMs, isStored };
  }

  get idle(): BoundedCache<IdleState> {
    return this.#deps.caches.named("line-streams.calm", KNOWN_IDLE);
  }

  get monitor(): Monitor {
    const { traffic, attempts } = this.#stores;
    const scope = { traffic, deadline: attempts.deadline, after };
    return streamMonitor(this.#deps.isolate.objects, this.space, scope);
  }

  announced<Reply>(topic: string, write: () => Promise<Reply>): Promise<Reply | null> {
    return withWakeup(this.#deps, this.#stores, { tenant: this.space.tenant, topic }, write);
  }

  note(topic: string, sign: TopicSign): void {
    // Ticket subscribers are not monitored, because a browser tab may close at any time. Their server's
    // acknowledgements do not start monitoring either: only polls do.
    if (this.#caller.credential) return;
    const { isolate, waitUntil } = this.#deps;
    isolate.metrics.note({ ...sign, of: `${this.space.tenant}/${topic}` });
    // Subscriptions and push consumers have no request end that would trigger a flush. An idle wait must not call the
    // hub, though.
    if (sign.kind !== "read" || sign.isBusy) isolate.flush?.plan(waitUntil);
  }

  readonly afterReply: StreamsAccess["afterReply"] = (work, isIdle) => {
    this.#deps.afterReply((stores) => work(new RequestAccess(this.#caller, stores)), isIdle);
  };
}
