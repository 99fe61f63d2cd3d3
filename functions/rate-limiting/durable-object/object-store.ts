/**
 * @module
 * The limiter's store in Durable Objects. Each tenant has one object for its policies, and `COUNTER_OBJECT_COUNT` objects for its
 * counts. A key's hash selects the object that holds all of that key's usage, so checking one key takes one call,
 * however many policies apply.
 */

import { unsetSettingError } from "../../../shared/config/read-binding.ts";
import type { LimitStoreChoice } from "../../../shared/config/store-choice.ts";
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type {
  CallOf,
  ExpectedPolicy,
  GuessedStep,
  ReplyOf,
  StepName,
  VerifiedReply,
} from "../../../shared/protocols/rate-limiting/store-operations.ts";
import {
  callNamedObject,
  notBound,
  type ObjectBinding,
  type ObjectCallScope,
  type ObjectLookup,
  objectBinding,
} from "../../runtime/durable-object-call.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import {
  type LimitStore,
  type OnStored,
  startTimeBudget,
  type Timeout,
  timeoutOptions,
  WrongGuess,
} from "../context.ts";
import { toHoldId } from "../gcra.ts";
import { type LimitSpace, limitKeys } from "../redis/keys.ts";

/**
 * The number of counter objects per tenant. Never change it, because it determines where each count is stored. One
 * Durable Object per key would be closer to its caller, but each new key would wait for its object to be created, and
 * pay for its own alarm.
 */
const COUNTER_OBJECT_COUNT = 32;

/** How long the units of a check that spans several objects stay reserved if its Worker dies. */
const HOLD_TTL_MS = 10_000;

export interface LimitCounterStub {
  perform<Name extends StepName>(step: Name, call: CallOf<Name>): Promise<ReplyOf<Name>>;
  performIfExpected<Name extends StepName>(
    guessed: GuessedStep<Name>,
  ): Promise<VerifiedReply<Name> | null>;
}

const LIMIT_COUNTER: ObjectBinding<LimitCounterStub> = objectBinding("LIMIT_COUNTER");

const BOTH_STORES =
  'This Worker has both Redis and the Durable Object LimitCounter, and rate limits counted in one do not apply in the other. In the vars of your Wrangler configuration, set RATE_LIMIT_STORE to "redis" if they were counted in Redis so far, or else to "durable-objects".';

/**
 * Whether a deployment counts in Durable Objects rather than Redis.
 *
 * @throws NotConfigured if the setting is malformed, if both stores exist without it, or if the Durable Object is needed but not bound
 */
export function countsInObjects(choice: LimitStoreChoice, objects: ObjectLookup): boolean {
  if (choice.kind === "malformed") throw new NotConfigured(choice);
  if (choice.kind === "redis") {
    if (!choice.isExplicit && objects(LIMIT_COUNTER) !== null) throw new NotConfigured(BOTH_STORES);
    return false;
  }
  if (objects(LIMIT_COUNTER) !== null) return true;
  const unbound = notBound(LIMIT_COUNTER);
  if (choice.isExplicit) throw unbound;
  throw new NotConfigured(
    unsetSettingError("UPSTASH_REDIS_REST_URL"),
    `Or count without Redis: ${unbound.message}`,
  );
}

export interface ObjectStoreDeps extends Omit<ObjectCallScope, "deadline"> {
  readonly objects: ObjectLookup;
  readonly attempts: Attempts;
  readonly newId: () => string;
}

export function objectStore(deps: ObjectStoreDeps, space: LimitSpace): LimitStore {
  const { objects, traffic, after, attempts, newId } = deps;
  const objectName = (object: number | "policies") => `${space.instance}/${space.tenant}/${object}`;
  const send = <Reply>(
    call: CallOf<StepName>,
    timeout: Timeout | undefined,
    method: (stub: LimitCounterStub) => Promise<Reply>,
  ) => {
    const isRead = "charges" in call ? !call.charges : !("cost" in call || "operation" in call);
    return callNamedObject(
      { traffic, after, deadline: attempts.deadline, clock: attempts.clock },
      { of: LIMIT_COUNTER, objects, name: objectName(objectFor(call)) },
      { ...timeoutOptions(timeout), outcome: isRead ? "not_applied" : "unknown" },
      method,
    );
  };
  const runStep: LimitStore["run"] = (step, call, timeout) =>
    send(call, timeout, (stub) => stub.perform(step, call));
  const multiObjectSteps: { readonly [Name in StepName]?: Run<Name> } = {
    judgeLevels(call, timeout) {
      const timeouts = timeoutOptions(timeout);
      const { timeoutMs = Number.POSITIVE_INFINITY, timeoutMaxMs = Number.POSITIVE_INFINITY } =
        timeouts;
      const leftMs = startTimeBudget(attempts.deadline, timeoutMaxMs);
      const evaluate: Run<"judgeLevels"> = (part) =>
        runStep("judgeLevels", part, { ...timeouts, timeoutMs, timeoutMaxMs: leftMs() });
      return evaluateAcrossObjects(evaluate, call, newId);
    },
    async scanCounts(call, timeout) {
      const { names, next } = await runStep("scanCounts", call, timeout);
      const part = Number(call.part) + 1;
      return {
        names,
        next: next ?? (part < COUNTER_OBJECT_COUNT ? { part: String(part), after: "" } : null),
      };
    },
  };
  const expecting = (expected: ExpectedPolicy, onStored: OnStored): LimitStore => ({
    ...store,
    async run(step, call, timeout) {
      const policiesObject = objectName("policies");
      const counters = limitKeys(space).counters(expected.name);
      const guessed = { step, call, expected, policiesObject, counters };
      const verified = await send(call, timeout, (stub) => stub.performIfExpected(guessed));
      if (verified === null) throw new WrongGuess();
      await onStored(verified.text);
      if (verified.reply === null) throw new WrongGuess();
      return verified.reply;
    },
  });
  const store: LimitStore = {
    dependency: "durable-object",
    run: (step, call, timeout) =>
      multiObjectSteps[step]?.(call, timeout) ?? runStep(step, call, timeout),
    expecting,
    async declaration(name, timeout) {
      const [row] = await runStep("readPolicies", { name }, timeout);
      return row ?? { definitionRevision: 0 };
    },
  };
  return store;
}

type Run<Name extends StepName> = (call: CallOf<Name>, timeout?: Timeout) => Promise<ReplyOf<Name>>;

function objectFor(call: CallOf<StepName>): number | "policies" {
  if ("checks" in call) return objectIndex(call.checks[0]?.key ?? "");
  // The modulo keeps a forged cursor from creating an additional object.
  if ("part" in call) return Number(call.part) % COUNTER_OBJECT_COUNT;
  return "key" in call ? objectIndex(call.key) : "policies";
}

function objectIndex(key: string): number {
  return hash32(key) % COUNTER_OBJECT_COUNT;
}

/**
 * Evaluates checks as one decision. If their keys are in several objects, this takes two round trips: each object
 * reserves its costs, and then all of them charge or all of them refund. An abandoned reservation expires by itself.
 *
 * @throws UpstreamError. If the second round trip fails, some of the objects may have charged
 */
async function evaluateAcrossObjects(
  evaluate: Run<"judgeLevels">,
  call: CallOf<"judgeLevels">,
  newId: () => string,
): Promise<ReplyOf<"judgeLevels">> {
  const objects = call.checks.map(({ key }) => objectIndex(key));
  const parts = [...new Set(objects)].map((item) =>
    call.checks.filter((_, i) => objects[i] === item),
  );
  if (parts.length === 1) return await evaluate(call);
  const id = toHoldId(newId());
  const charges = { id, ttlMs: HOLD_TTL_MS };
  const holdResults = await Promise.allSettled(
    parts.map((checks) => evaluate({ checks, charges })),
  );
  const isHeld = holdResults.map((item) => item.status === "fulfilled" && isAllowed(item.value));
  const areAllHeld = isHeld.every(Boolean);
  const replies = await Promise.all(
    parts.map(async (checks, i) => {
      const item = holdResults[i];
      if (item?.status !== "fulfilled") return null;
      if (!isHeld[i]) return item.value;
      const settlement = evaluate({ checks, charges: areAllHeld && call.charges, ends: id });
      // A failed refund must not turn the rejection into an error, or an `open` policy would allow the check.
      if (!areAllHeld) return await settlement.catch(() => item.value);
      return await settlement.catch((error: unknown) => {
        // The other objects may have charged, and callers retry errors that are `not_applied`.
        throw error instanceof UpstreamError ? error.withOutcome("unknown") : error;
      });
    }),
  );
  for (const item of holdResults) if (item.status === "rejected") throw item.reason;
  if (areAllHeld && !replies.every(isAllowed)) {
    throw new UpstreamError({ dependency: "durable-object", fault: "timeout", outcome: "unknown" });
  }
  const clock = replies.find((reply) => reply?.kind === "clock");
  if (clock) return clock;
  const positions = call.checks.map((check) => {
    const part = parts.findIndex((checks) => checks.includes(check));
    return { reply: replies[part], at: parts[part]?.indexOf(check) ?? 0 };
  });
  const newer = positions.map(
    ({ reply, at }) => (reply?.kind === "stale" && reply.newer[at]) || null,
  );
  if (newer.some(Boolean)) return { kind: "stale", newer };
  const verdicts = positions.flatMap(({ reply, at }) =>
    reply?.kind === "judged" ? (reply.verdicts[at] ?? []) : [],
  );
  return { kind: "judged", allowed: areAllHeld, verdicts };
}

function isAllowed(reply: ReplyOf<"judgeLevels"> | null): boolean {
  return reply?.kind === "judged" && reply.allowed;
}
