/**
 * @module
 * Request and response schemas for sending messages.
 */
import * as z from "zod";
import { PARTITIONS_MAX } from "../../../shared/protocols/line-streams/limits.ts";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { Time } from "../../http/request/time.ts";
import { BATCH_MAX, DELAYED_MS_MAX } from "../produce.ts";
import { delay } from "./durations.ts";

const KEY_CHARACTERS_MAX = 512;
export const PAYLOAD_BYTES_MAX = 64 * 1024;
/** A full batch of the largest payloads, each with 4 KiB for its key and its other fields. */
export const MESSAGES_BYTES_MAX: number = BATCH_MAX * (PAYLOAD_BYTES_MAX + 4 * 1024);

export const Key = z
  .string()
  .min(1)
  .max(KEY_CHARACTERS_MAX)
  .refine((key) => !/\p{Surrogate}/u.test(key), { error: "must be well-formed Unicode" })
  .meta({
    description: "Messages with the same key go to the same partition and keep their order",
  });

export const Payload = z.unknown().meta({
  description: `Any JSON value of at most ${PAYLOAD_BYTES_MAX} bytes. Consumers receive exactly the same JSON text`,
});

const hasPayload = (message: { readonly payload?: unknown }) => message.payload !== undefined;
const MISSING_PAYLOAD_ERROR = { error: "is missing", path: ["payload"] };

const DelayMs = delay(DELAYED_MS_MAX).meta({
  description:
    "How long the message waits before any group receives it. It is then appended after everything sent so far. A negative delay counts as 0. Default: 0",
});

const DeliverAt = Time.meta({
  description:
    "Instead of `delayMs`: when the message is due, in Unix milliseconds or ISO 8601. At most 366 days ahead. A time in the past means now",
});

const hasAtMostOneDueTime = (message: {
  readonly delayMs?: unknown;
  readonly deliverAt?: unknown;
}) => message.delayMs === undefined || message.deliverAt === undefined;
const CONFLICTING_DUE_TIMES_ERROR = {
  error: "cannot be combined with delayMs",
  path: ["deliverAt"],
};

const Message = z
  .strictObject({
    key: Key.optional(),
    payload: Payload,
    delayMs: DelayMs.optional(),
    deliverAt: DeliverAt.optional(),
  })
  .refine(hasPayload, MISSING_PAYLOAD_ERROR)
  .refine(hasAtMostOneDueTime, CONFLICTING_DUE_TIMES_ERROR);

/** One message (`key`, `payload`, and `delayMs` or `deliverAt`), or several (`messages`). */
export const MessagesBody = z
  .strictObject({
    key: Key.optional(),
    payload: Payload.optional(),
    delayMs: DelayMs.optional(),
    deliverAt: DeliverAt.optional(),
    messages: z.array(Message).max(BATCH_MAX).optional().meta({
      description:
        "Several messages, instead of the other fields. Either all of them are appended or none",
    }),
  })
  .refine((body) => hasPayload(body) || body.messages !== undefined, MISSING_PAYLOAD_ERROR)
  .refine((body) => body.messages === undefined || !("key" in body || "payload" in body), {
    error: "cannot be combined with key or payload",
    path: ["messages"],
  })
  .refine((body) => body.messages === undefined || !("delayMs" in body), {
    error: "must be set on each message, not on the batch",
    path: ["delayMs"],
  })
  .refine((body) => body.messages === undefined || !("deliverAt" in body), {
    error: "must be set on each message, not on the batch",
    path: ["deliverAt"],
  })
  .refine(hasAtMostOneDueTime, CONFLICTING_DUE_TIMES_ERROR)
  .meta(
    implicitConstraint({
      if: { required: ["messages"] },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: { properties: { key: false, payload: false, delayMs: false, deliverAt: false } },
      else: { required: ["payload"] },
    }),
  );

export const MessageId = z.string().meta({
  description: "`<ms>-<sequence>-<partition>`, unique in the topic",
});
export const Partition = z
  .int()
  .min(0)
  .max(PARTITIONS_MAX - 1);
const SentMessage = z.strictObject({
  id: MessageId.meta({
    description:
      "`<ms>-<sequence>-<partition>`, unique in the topic. A delayed message gets this id when it is due; until then it has a temporary one",
  }),
  partition: Partition,
  deliverAt: z
    .int()
    .optional()
    .meta({ description: "When a delayed message is due, by the clock of the store" }),
});

export const ProduceResponse = z.union([
  SentMessage,
  z.strictObject({ results: z.array(SentMessage) }),
]);

export const CancelBody = z.strictObject({
  idempotencyKey: z
    .string()
    .regex(IDEMPOTENCY_KEY.pattern, "must be 1 to 128 visible ASCII characters")
    .meta({ description: "The idempotency key of the send to cancel" }),
});

export const CancelResponse = z.strictObject({
  cancelled: z.int().min(0).meta({ description: "Messages that no group will receive" }),
  tooLate: z
    .int()
    .min(0)
    .meta({ description: "Messages that were already due, and are delivered" }),
});
