/**
 * @module
 * The body and the reply of a consumer group.
 */
import * as z from "zod";
import {
  DELIVERIES_MAX,
  VISIBILITY_MS_MAX,
  VISIBILITY_MS_MIN,
} from "../../../shared/protocols/line-streams/limits.ts";
import { DefinitionRevision } from "../../http/definition-revision.ts";
import { Name } from "../../http/request/names.ts";
import { isStart, START_PATTERN } from "../identifiers/start-position.ts";

const FROM =
  "Where the group starts: `earliest`; `latest`; the id of a message, for those that were produced after it, on every partition; or a time, for those that were produced since: `2026-12-24` (in UTC), `2026-12-24T18:00:00+01:00`, or milliseconds since 1970";

const START = {
  error:
    "must be earliest, latest, the id of a message, or a time: 2026-12-24, 2026-12-24T18:00:00Z or milliseconds since 1970",
};

const From = z
  .union([z.string(), z.number()], START)
  .transform(String)
  .refine(isStart, START)
  .meta({
    description: FROM,
    writtenAs: {
      anyOf: [
        { type: "string", pattern: START_PATTERN.source },
        { type: "integer", minimum: 1e12, maximum: 1e13 - 1 },
      ],
    },
  });

export const VisibilityMs = z.int().min(VISIBILITY_MS_MIN).max(VISIBILITY_MS_MAX);

const definition = {
  visibilityMs: VisibilityMs.meta({
    description: "How long a consumer has to acknowledge a message before it is redelivered",
  }),
  maxDeliveries: z.int().min(1).max(DELIVERIES_MAX).meta({
    description:
      "A message that was delivered this many times and not acknowledged becomes a dead letter",
  }),
};

const Ordered = z.boolean().meta({
  description:
    "Preserves order within each partition: a message is not delivered while an earlier one is unacknowledged, unless both are in the same response",
});

export const GroupBody = z.strictObject({
  from: From,
  ...definition,
  ordered: Ordered.default(false),
});

export const GroupReply = z.strictObject({
  topic: Name,
  group: Name,
  from: z.string().meta({ description: FROM }),
  ...definition,
  ordered: Ordered,
  createdAt: z.int(),
  definitionRevision: DefinitionRevision,
});
