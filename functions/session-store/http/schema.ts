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
  idleRule,
  isIdleReachable,
  LIFE_MS_MAX,
  LIFE_MS_MIN,
  LIFE_RULE,
  QUANTITY_MAX,
  SESSION_BYTES_MAX,
  SESSION_POLICY,
  SKUS_MAX,
} from "../lifetime-policy.ts";
import { ROTATION_REASONS } from "../rotate.ts";

/** An object of JSON values. Parsed to entries, because a field may be called `__proto__`. */
const GivenFields = z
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
    description: `The fields and their JSON values. All fields and the cart of a session can have at most ${SESSION_BYTES_MAX} bytes, names included`,
  });

const Device = z
  .string()
  .regex(DEVICE, DEVICE_RULE)
  .meta({
    description: "A name for the device, shown in the list of sessions",
    pattern: `^[^\\u0000-\\u001f\\u007f-\\u009f]{1,${DEVICE_CHARACTERS_MAX}}$`,
  });

const LifeMs = z.int().min(LIFE_MS_MIN, LIFE_RULE).max(LIFE_MS_MAX, LIFE_RULE);

export const CreateBody = z
  .strictObject({
    userId: ForeignId,
    data: GivenFields.optional(),
    device: Device.optional(),
    idleMs: LifeMs.optional().meta({
      description: `The session ends when nobody has used it for this long, also after a rotation. Not above \`absoluteMs\`. Default: ${SESSION_POLICY.idleMs}, 30 minutes`,
    }),
    absoluteMs: LifeMs.optional().meta({
      description: `The session ends this long after it began, however much it is used. The cookie lives as long. Default: ${SESSION_POLICY.absoluteMs}, 12 hours`,
    }),
    guest: z.boolean().optional().meta({
      description:
        "Whether it is the session of a visitor who has not signed in. `userId` is then an id that no other visitor has, such as a random one",
    }),
    adopt: z.boolean().optional().meta({
      description:
        "For a sign-in: continues the cart and the fields of the session whose cookie this request has, and ends that session. It must be a guest's or of the same user. The request needs an `Origin` header, as every call that changes a session by its cookie. A field in `data` replaces the adopted one. Without such a session the new one begins empty",
    }),
  })
  .refine((life) => isIdleReachable(life, SESSION_POLICY), {
    error: idleRule(SESSION_POLICY),
    path: ["idleMs"],
  });

export const PatchBody = z
  .strictObject({
    set: GivenFields.optional(),
    unset: z
      .array(Name)
      .max(FIELDS_MAX)
      .optional()
      .meta({
        description: "Fields to remove: each once, and none that is in `set`",
        ...implicitConstraint({ uniqueItems: true }),
      }),
  })
  .refine(
    ({ set = [], unset = [] }) =>
      new Set([...set.map(([field]) => field), ...unset]).size === set.length + unset.length,
    { error: "must not repeat a field, nor name one that is in set", path: ["unset"] },
  );

export const RotateBody = z.strictObject({
  reason: z.enum(ROTATION_REASONS).default("periodic").meta({
    description:
      "`login`: use this when privileges change; the old cookie ends at once. `periodic`: the old cookie stays valid for 30 s",
  }),
});

const QUANTITY_RULE = `must be between 1 and ${QUANTITY_MAX}`;
const Quantity = z.int().min(1, QUANTITY_RULE).max(QUANTITY_MAX, QUANTITY_RULE);

export const QuantityBody = z.strictObject({ quantity: Quantity });

const ADDED_RULE = `must be between -${QUANTITY_MAX} and ${QUANTITY_MAX}, and not 0`;

export const AddBody = z.strictObject({
  quantity: z
    .int()
    .min(-QUANTITY_MAX, ADDED_RULE)
    .max(QUANTITY_MAX, ADDED_RULE)
    .refine((quantity) => quantity !== 0, ADDED_RULE)
    .meta({
      not: { const: 0 },
      description:
        "How many to add, or with a minus to take away. At zero the article leaves the cart; there is no less than that",
    }),
});

export const SkuParams = z.strictObject({ sku: ForeignId });

export const SessionParams = z.strictObject({ publicId: Name });

/** Wider than the rule for new sessions: earlier versions of `signIn` accepted any string, and those sessions must be revocable. */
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
  description: "Identifies the session. It is no secret: nobody can use the session with it",
});
const Instant = z.int().meta({ description: "Milliseconds since 1970 UTC" });

const LastSeen = Instant.meta({
  description:
    "Up to 15 minutes too early: use is recorded only past half of the idle limit. With an `idleMs` of its own up to half of that, and no more than a day",
});

const lifetime = {
  publicId: PublicId,
  createdAt: Instant,
  idleExpiresAt: Instant.meta({ description: "When the session ends if nobody uses it before" }),
  absoluteExpiresAt: Instant.meta({ description: "When the session ends in any case" }),
};

export const LifetimeReply = z.strictObject(lifetime);

export const CreateReply = z.strictObject({
  ...lifetime,
  adopted: z.boolean().optional().meta({
    description: "Only after a request with `adopt`: whether there was a session to adopt",
  }),
});

const Cart = z
  .record(z.string(), Quantity)
  .meta({ description: `Each article (SKU) and its quantity; at most ${SKUS_MAX} articles` });

const Skus = z.array(z.string()).meta({ description: "Those of `cart`, in the order of adding" });

const Version = z.string().meta({
  description:
    "Counts the changes of fields and cart. An edit that changes nothing and a rotation keep it. Two sessions can have the same version: send the ETag as If-Match, not this",
});

export const SessionReply = z.strictObject({
  ...lifetime,
  userId: ForeignId,
  guest: z
    .boolean()
    .optional()
    .meta({ description: "True for a visitor who has not signed in, else left out" }),
  data: z.record(z.string(), z.unknown()),
  cart: Cart,
  skus: Skus,
  version: Version,
  lastSeenAt: LastSeen,
});

export const VersionReply = z.strictObject({ version: Version });

export const CartReply = z.strictObject({ cart: Cart, skus: Skus });

const listed = {
  publicId: PublicId,
  device: z.string().nullable(),
  createdAt: Instant,
  lastSeenAt: LastSeen,
};

const Current = z.boolean().meta({ description: "Whether this is the session of the request" });

const OLDEST_FIRST = { description: "The oldest first" };

export const SessionsReply = z.strictObject({
  sessions: z.array(z.strictObject({ ...listed, current: Current })).meta(OLDEST_FIRST),
});

export const UserSessionsReply = z.strictObject({
  sessions: z.array(z.strictObject(listed)).meta(OLDEST_FIRST),
});

/** A cursor is the digit of a tenant, then the cursor of Redis. */
export const UsersQuery = z.strictObject({
  cursor: pageCursor((cursor) => /^[01]/.test(cursor) && isScanCursor(cursor.slice(1))),
});

export const UsersReply = z.strictObject({
  users: z.array(
    z.strictObject({
      userId: z.string(),
      guest: z.boolean(),
      sessions: z.int().min(1).meta({ description: "How many are open" }),
      lastSeenAt: LastSeen,
    }),
  ),
  cursor: NextNames,
});

export const EndedReply = z.strictObject({ ended: z.int().min(0) });
