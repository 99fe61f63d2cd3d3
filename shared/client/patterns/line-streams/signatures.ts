/** @module The arguments that the methods of topics and groups take (`../../methods/signature.ts`). */
import {
  anything,
  CALL_OPTIONS,
  callback,
  callOptions,
  destroyOptions,
  key,
  listOf,
  MESSAGE_OPTIONS,
  options,
  PAGE_OPTIONS,
  type Rule,
  record,
  type Signatures,
} from "../../methods/signature.ts";

const IDEMPOTENT = ["idempotencyKey", ...CALL_OPTIONS];
const SEARCH = ["key", "limit", ...PAGE_OPTIONS];

export const TOPIC_SIGNATURES: Signatures = {
  send: [anything, options([...MESSAGE_OPTIONS, ...IDEMPOTENT])],
  sendAll: [listOf(record(["payload", ...MESSAGE_OPTIONS])), options(IDEMPOTENT)],
  cancel: [key, callOptions],
  stats: [callOptions],
  delayed: [options(SEARCH)],
  retained: [options(["since", ...SEARCH])],
  deliverNow: [anything, callOptions],
  destroy: [destroyOptions("topic", "a delayed message, use cancel")],
};

export const GROUP_SIGNATURES: Signatures = {
  consume: [
    callback,
    options(["parallel", "consumer", "retryMs", "timeoutMs", "onError", "signal"]),
  ],
  deadLetters: [options(["limit", ...PAGE_OPTIONS])],
  redrive: [options(["ids", ...CALL_OPTIONS])],
  discard: [options(["ids", "all", ...CALL_OPTIONS])],
  waiting: [options(SEARCH)],
  inFlight: [options(SEARCH)],
  retryNow: [anything, callOptions],
  pause: [options(IDEMPOTENT)],
  resume: [options(IDEMPOTENT)],
  destroy: [destroyOptions("group", "dead letters, use discard")],
};

export const topicDefinitionRule: Rule = options([
  "retentionMs",
  "maxLength",
  "partitions",
  "revision",
]);
export const groupDefinitionRule: Rule = options([
  "from",
  "visibilityMs",
  "maxDeliveries",
  "ordered",
  "revision",
]);
