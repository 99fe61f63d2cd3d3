import * as z from "zod";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import { isScanCursor } from "../../../shared/redis/scan.ts";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import { EXAMPLE, ForeignId, Name, NextNames, pageCursor } from "../../http/request/names.ts";
import {
  DEVICE,
  DEVICE_CHARACTERS_MAX,
  DEVICE_RULE,
  FIELDS_MAX,
  formatIdleTimeoutRule,
  isIdleWithinAbsolute,
  QUANTITY_MAX,
  SESSION_BYTES_MAX,
  SESSION_POLICY,
  SKUS_MAX,
  TIMEOUT_MS_MAX,
  TIMEOUT_MS_MIN,
  TIMEOUT_RULE,
} from "../lifetime-policy.ts";
import { ROTATION_REASONS } from "../rotate.ts";

/** An object of JSON values. Parsed to entries, because a field may be called `__proto__`. */
const FieldEntries = z
  .unknown()
  .transform((value, ctx): [string, unknown][] => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      ctx.issues.push({ code: "custom", input: value, message: "must be an object" });
      return z.NEVER;
    }
    const entries = Object.entries(value);
    if (entries.length > FIELDS_MAX) {
      const message = `must have at most ${FIELDS_MAX} fields`;
      ctx.issues.push({ code: "custom", input: value, message });
      return z.NEVER;
    }
    for (const [field] of entries) {
      for (const issue of Name.safeParse(field).error?.issues ?? []) {
        if (issue.code === "custom") ctx.issues.push({ ...issue, input: field, path: [field] });
      }
    }
    return entries;
  })
  .meta({
    type: "object",
    ...implicitConstraint({
      propertyNames: { pattern: NAME.source },
      maxProperties: FIELDS_MAX,
    }),
    additionalProperties: true,
    description: `The fields and their JSON values. A session's fields and cart are limited to ${SESSION_BYTES_MAX} bytes in total, including names. The request body is limited to 256 KiB`,
  });

const Device = z
  .string()
  .regex(DEVICE, DEVICE_RULE)
  .meta({
    description: `A name for the device, shown in the list of sessions. It is cut to ${DEVICE_CHARACTERS_MAX} characters`,
    pattern: "^[^\\u0000-\\u001f\\u007f-\\u009f]+$",
  });

const TimeoutMs = z.int().min(TIMEOUT_MS_MIN, TIMEOUT_RULE).max(TIMEOUT_MS_MAX, TIMEOUT_RULE);

export const CreateBody = z
  .strictObject({
    userId: ForeignId,
    data: FieldEntries.optional(),
    device: Device.optional(),
    idleMs: TimeoutMs.optional().meta({
      description: `Idle timeout: the session expires after this long without use. A rotation keeps the setting. At most \`absoluteMs\`. Default: ${SESSION_POLICY.idleMs}, 30 minutes`,
    }),
    absoluteMs: TimeoutMs.optional().meta({
      description: `Absolute timeout: the session and its cookie expire this long after creation, regardless of use. Default: ${SESSION_POLICY.absoluteMs}, 12 hours`,
    }),
    endsWithBrowser: z.boolean().optional().meta({
      description:
        "Sets the cookie without `Max-Age`, also after a rotation, so that the browser deletes it when it closes. The timeouts still apply",
    }),
    guest: z.boolean().optional().meta({
      description:
        "Marks the session of a visitor who has not signed in. `userId` must then be unique to the visitor, such as a random id",
    }),
    adopt: z.boolean().optional().meta({
      description:
        "For a sign-in: takes over the cart and fields of the session in the request's cookie, and ends that session. It must belong to a guest or to the same user. The request needs an `Origin` header, like every call that changes a session by its cookie. Fields in `data` override adopted ones. If there is no such session, the new one starts empty. Forward the browser's `Cookie` and `Origin` headers. A retry or a second click gets the same session. Another user's session is 409 `other_user`",
    }),
  })
  .refine((timeouts) => isIdleWithinAbsolute(timeouts, SESSION_POLICY), {
    error: formatIdleTimeoutRule(SESSION_POLICY),
    path: ["idleMs"],
  });

export const PatchBody = z
  .strictObject({
    set: FieldEntries.optional(),
    unset: z
      .array(Name)
      .max(FIELDS_MAX)
      .optional()
      .meta({
        description: "Fields to remove. They must be unique and must not appear in `set`",
        ...implicitConstraint({ uniqueItems: true }),
      }),
  })
  .refine(
    ({ set = [], unset = [] }) =>
      new Set([...set.map(([field]) => field), ...unset]).size === set.length + unset.length,
    { error: "must not repeat a field or name one that is in set", path: ["unset"] },
  );

export const RotateBody = z.strictObject({
  reason: z.enum(ROTATION_REASONS).default("periodic").meta({
    description:
      "`login`: use this when privileges change; the old cookie is invalidated immediately. `periodic`: the old cookie stays valid for 30 s",
  }),
});

const QUANTITY_RULE = `must be between 1 and ${QUANTITY_MAX}`;
const Quantity = z.int().min(1, QUANTITY_RULE).max(QUANTITY_MAX, QUANTITY_RULE);

export const QuantityBody = z.strictObject({ quantity: Quantity });

const QUANTITY_DELTA_RULE = `must be between -${QUANTITY_MAX} and ${QUANTITY_MAX}, and not 0`;

export const AddBody = z.strictObject({
  quantity: z
    .int()
    .min(-QUANTITY_MAX, QUANTITY_DELTA_RULE)
    .max(QUANTITY_MAX, QUANTITY_DELTA_RULE)
    .refine((quantity) => quantity !== 0, QUANTITY_DELTA_RULE)
    .meta({
      not: { const: 0 },
      description:
        "How many to add. A negative number subtracts. The item is removed when its quantity reaches zero or less",
    }),
});

export const SkuParams = z.strictObject({ sku: ForeignId });

export const SessionParams = z.strictObject({ publicId: Name });

/**
 * Accepts more ids than the rule for new sessions, because a stored session may have any string as its id, and those
 * sessions must be revocable.
 */
const StoredUserId = z.string().meta({
  description: "The user's id, percent-encoded, with `%2B` for `+`",
  ...EXAMPLE,
});

export const UserParams = z.strictObject({ userId: StoredUserId });

export const UserSessionParams = z.strictObject({ userId: StoredUserId, publicId: Name });

export const UserQuery = z.strictObject({
  by: z.enum(["id", "hash"]).default("id").meta({
    description:
      "With `hash`, `userId` is the hex SHA-256 of the id. For stored ids that no URL can carry, such as `..`. `kv.sessions()` switches by itself",
  }),
});

const PublicId = z.string().meta({
  description: "Identifies the session. It is not a secret and grants no access",
});
const Instant = z.int().meta({ description: "Unix time in milliseconds" });

const LastSeen = Instant.meta({
  description:
    "Can lag by up to 3 minutes, because a read is recorded only after a tenth of the idle timeout has passed. With a custom `idleMs`, by up to a tenth of that, and at most a day",
});

const lifetimeFields = {
  publicId: PublicId,
  createdAt: Instant,
  idleExpiresAt: Instant.meta({ description: "When the session expires unless it is used again" }),
  absoluteExpiresAt: Instant.meta({ description: "When the session expires regardless of use" }),
};

export const LifetimeReply = z.strictObject(lifetimeFields);

export const CreateReply = z.strictObject({
  ...lifetimeFields,
  adopted: z.boolean().optional().meta({
    description: "Present if the request had `adopt`: whether there was a session to adopt",
  }),
});

const Cart = z
  .record(z.string(), Quantity)
  .meta({ description: `The quantity of each item, by SKU. At most ${SKUS_MAX} items` });

const Skus = z
  .array(z.string())
  .meta({ description: "The SKUs of `cart`, in the order they were added" });

const Version = z.string().meta({
  description:
    "Increases with each change to the fields or the cart, but not with a no-op edit or a rotation. Two sessions can have the same version, so use the ETag for If-Match. The version in quotes works too, but does not protect against another session",
});

export const SessionReply = z.strictObject({
  ...lifetimeFields,
  userId: ForeignId,
  guest: z
    .boolean()
    .optional()
    .meta({ description: "True for a visitor who has not signed in, otherwise omitted" }),
  data: z.record(z.string(), z.unknown()),
  cart: Cart,
  skus: Skus,
  version: Version,
  lastSeenAt: LastSeen,
});

export const VersionReply = z.strictObject({ version: Version });

export const CartReply = z.strictObject({ cart: Cart, skus: Skus });

const listedSessionFields = {
  publicId: PublicId,
  device: z.string().nullable(),
  createdAt: Instant,
  lastSeenAt: LastSeen,
};

const IsCurrent = z.boolean().meta({ description: "Whether this is the request's own session" });

const OLDEST_FIRST = { description: "Oldest first" };

export const SessionsReply = z.strictObject({
  sessions: z
    .array(z.strictObject({ ...listedSessionFields, current: IsCurrent }))
    .meta(OLDEST_FIRST),
});

export const UserSessionsReply = z.strictObject({
  sessions: z.array(z.strictObject(listedSessionFields)).meta(OLDEST_FIRST),
});

/** A cursor is one digit, the index of the stored tenant that is being scanned, followed by the Redis `SCAN` cursor. */
export const UsersQuery = z.strictObject({
  cursor: pageCursor((cursor) => /^[01]/.test(cursor) && isScanCursor(cursor.slice(1))),
});

export const UsersReply = z.strictObject({
  users: z.array(
    z.strictObject({
      userId: z.string(),
      guest: z.boolean(),
      sessions: z.int().min(1).meta({ description: "The number of active sessions" }),
      lastSeenAt: LastSeen,
    }),
  ),
  cursor: NextNames,
});

export const EndedReply = z.strictObject({ ended: z.int().min(0) });
