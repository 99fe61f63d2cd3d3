import type { EndpointSpec } from "../../http/endpoint.ts";
import { SCAN_PAGE_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import { IDEMPOTENCY_KEY, IF_MATCH } from "../../http/request/headers.ts";
import {
  AddBody,
  CartReply,
  CreateBody,
  CreateReply,
  EndedReply,
  LifetimeReply,
  PatchBody,
  QuantityBody,
  RotateBody,
  SessionParams,
  SessionReply,
  SessionsReply,
  SkuParams,
  UserParams,
  UserQuery,
  UserSessionParams,
  UserSessionsReply,
  UsersQuery,
  UsersReply,
  VersionReply,
} from "./schema.ts";
import { ANY_SESSION_COOKIE, SESSION_COOKIE } from "./verify-cookie.ts";

/** Well above the size limit of a session, because escapes and white space make JSON longer. */
const BODY_BYTES_MAX = 256 * 1024;

const SET_COOKIE = {
  "Set-Cookie":
    "The session cookie: `__Host-sid`, or `__Secure-sid` with `SESSION_COOKIE_DOMAIN`; HttpOnly, SameSite=Lax. Requests that change the session with it need an `Origin` header: the service's own origin, or one of `SESSION_ORIGINS`, whose pages also get CORS with credentials",
};
const ROTATED_COOKIE_HEADERS = {
  "Set-Cookie": "The new cookie, if the one that was sent has been rotated",
};
const REPLAY_HEADERS = {
  "Idempotency-Replayed":
    "`true` when this replays the response to an earlier request with the same Idempotency-Key",
};
const ETAG = {
  ETag: "Identifies this version of this session. Send it as If-Match. An edit then applies only to that session and version, so a stale tab cannot change the session of the next user. After a Redis failover that loses edits, an ETag can recur for other content",
};

const STORE_PROBLEMS = { 503: ["redis_unavailable"], 504: ["deadline"] } as const;
const READ_PROBLEMS = { 401: ["no_session"], ...STORE_PROBLEMS } as const;
const WRITE_PROBLEMS = { ...READ_PROBLEMS, 403: ["bad_origin"] } as const;

/**
 * The session cookie alone opens these routes, so a visitor can call them at will. They must neither reveal nor change
 * the session's fields, which the server trusts.
 */
const COOKIE_AUTH = { scope: null, credential: SESSION_COOKIE } as const;

export const CREATE = {
  operation: "session-store.create",
  isMain: true,
  summary:
    "Create a session. Call it from your backend, and forward the cookie to the user's browser",
  scope: "write",
  mutates: true,
  body: CreateBody,
  example: { userId: "docs-example", data: { theme: "dark" }, device: "Laptop" },
  bodyBytesMax: BODY_BYTES_MAX,
  headers: [IDEMPOTENCY_KEY],
  replies: {
    201: {
      description:
        "The session was created. If the request has the browser's `Cookie` and an allowed `Origin`, its previous session in this tenant ends right after this response. A retry with the same Idempotency-Key returns the same cookie. If that session has ended, it gets 409 `session_ended`: use a new key. Successful responses are stored for 24 hours, and rejections until the request's deadline",
      schema: CreateReply,
      headers: { ...SET_COOKIE, ...REPLAY_HEADERS },
    },
  },
  problems: {
    403: ["bad_origin"],
    409: ["too_many_sessions", "session_ended", "other_user", "too_many_fields"],
    413: ["too_large"],
    422: ["idempotency_mismatch"],
    503: ["redis_unavailable", "signing_secret_unknown"],
    504: ["deadline"],
  },
} as const satisfies EndpointSpec;

export const READ = {
  operation: "session-store.read",
  isMain: true,
  summary: "Read the session. Call it from your backend, with the browser's cookie",
  scope: "read",
  credential: SESSION_COOKIE,
  mutates: false,
  replies: {
    200: {
      description: "The session",
      schema: SessionReply,
      headers: { ...ETAG, ...ROTATED_COOKIE_HEADERS },
    },
  },
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;

export const PATCH = {
  operation: "session-store.patch",
  isMain: true,
  summary: "Update some fields of the session, leaving the others unchanged. For your backend",
  scope: "write",
  credential: SESSION_COOKIE,
  mutates: true,
  body: PatchBody,
  example: { set: { theme: "light" } },
  bodyBytesMax: BODY_BYTES_MAX,
  headers: [IF_MATCH],
  replies: {
    200: {
      description: "The session was updated",
      schema: VersionReply,
      headers: { ...ETAG, ...ROTATED_COOKIE_HEADERS },
    },
  },
  problems: {
    ...WRITE_PROBLEMS,
    409: ["too_many_fields"],
    412: ["precondition_failed"],
    413: ["too_large"],
  },
} as const satisfies EndpointSpec;

export const END = {
  operation: "session-store.end",
  isMain: true,
  summary: "Sign out",
  scope: null,
  credential: ANY_SESSION_COOKIE,
  mutates: true,
  replies: {
    204: {
      description:
        "The session was ended, or had already ended. If a newer cookie has replaced this one, the response is 401 and the session stays open",
      headers: { "Set-Cookie": "Deletes the cookie in the browser" },
    },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

export const ROTATE = {
  operation: "session-store.rotate",
  summary: "Rotate the session cookie. Call it from your backend, and forward the new cookie",
  // Otherwise a thief could replace a stolen cookie, and its owner's sign-out would no longer end the session.
  scope: "write",
  credential: SESSION_COOKIE,
  mutates: true,
  body: RotateBody,
  isBodyOptional: true,
  example: { reason: "periodic" },
  replies: {
    200: {
      description: "The session has a new cookie",
      schema: LifetimeReply,
      headers: SET_COOKIE,
    },
  },
  problems: { ...WRITE_PROBLEMS, 503: ["redis_unavailable", "signing_secret_unknown"] },
} as const satisfies EndpointSpec;

const CART_REPLY = {
  200: {
    description: "The whole cart",
    schema: CartReply,
    headers: { ...ETAG, ...ROTATED_COOKIE_HEADERS },
  },
};

const CART_PROBLEMS = {
  ...WRITE_PROBLEMS,
  409: ["cart_full"],
  412: ["precondition_failed"],
  413: ["too_large"],
} as const;

export const READ_CART = {
  operation: "session-store.read-cart",
  summary: "Read the cart",
  ...COOKIE_AUTH,
  mutates: false,
  replies: CART_REPLY,
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;

export const PUT_CART_ITEM = {
  operation: "session-store.put-article",
  summary: "Set the quantity of an item in the cart",
  ...COOKIE_AUTH,
  mutates: true,
  params: SkuParams,
  body: QuantityBody,
  example: { quantity: 2 },
  headers: [IF_MATCH],
  replies: CART_REPLY,
  problems: CART_PROBLEMS,
} as const satisfies EndpointSpec;

export const ADD_CART_ITEM = {
  operation: "session-store.add-article",
  summary: "Increase or decrease the quantity of an item in the cart",
  ...COOKIE_AUTH,
  mutates: true,
  params: SkuParams,
  body: AddBody,
  example: { quantity: 2 },
  headers: [IDEMPOTENCY_KEY, IF_MATCH],
  replies: {
    200: { ...CART_REPLY[200], headers: { ...CART_REPLY[200].headers, ...REPLAY_HEADERS } },
  },
  problems: { ...CART_PROBLEMS, 422: ["quantity_range", "idempotency_mismatch"] },
} as const satisfies EndpointSpec;

export const REMOVE_CART_ITEM = {
  operation: "session-store.remove-article",
  summary: "Remove an item from the cart",
  ...COOKIE_AUTH,
  mutates: true,
  params: SkuParams,
  headers: [IF_MATCH],
  replies: {
    204: {
      description: "The item was removed, or was not in the cart",
      headers: { ...ETAG, ...ROTATED_COOKIE_HEADERS },
    },
  },
  problems: { ...WRITE_PROBLEMS, 412: ["precondition_failed"] },
} as const satisfies EndpointSpec;

export const LIST = {
  operation: "session-store.list",
  summary: "List the devices where the user is signed in",
  ...COOKIE_AUTH,
  mutates: false,
  replies: {
    200: {
      description: "The user's sessions",
      schema: SessionsReply,
      headers: ROTATED_COOKIE_HEADERS,
    },
  },
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_ONE = {
  operation: "session-store.end-one",
  summary: "End one of the user's sessions",
  ...COOKIE_AUTH,
  mutates: true,
  params: SessionParams,
  replies: {
    204: {
      description: "The session was ended, or did not exist",
      headers: {
        "Set-Cookie": "Deletes the cookie in the browser, if the current session was ended",
      },
    },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_OTHERS = {
  operation: "session-store.end-others",
  summary: "End all of the user's other sessions",
  ...COOKIE_AUTH,
  mutates: true,
  replies: {
    200: {
      description: "The number of sessions that this request ended",
      schema: EndedReply,
      headers: ROTATED_COOKIE_HEADERS,
    },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIST_USERS = {
  operation: "session-store.list-users",
  summary: "List the users who have active sessions. For your backend",
  scope: "read",
  mutates: false,
  query: UsersQuery,
  replies: { 200: { description: SCAN_PAGE_DESCRIPTION, schema: UsersReply } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIST_USER_SESSIONS = {
  operation: "session-store.list-of-user",
  summary: "List any user's active sessions. For your backend",
  scope: "read",
  mutates: false,
  params: UserParams,
  query: UserQuery,
  replies: {
    200: {
      description: "The user's sessions. Empty for an unknown user",
      schema: UserSessionsReply,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_USER_SESSIONS = {
  operation: "session-store.end-all-of-user",
  summary:
    "End all of a user's sessions, for example after a ban or a password change. For your backend",
  scope: "write",
  mutates: true,
  params: UserParams,
  query: UserQuery,
  replies: {
    200: {
      description:
        "The number of sessions that this request ended. A retry is safe, but also ends any sessions created since",
      schema: EndedReply,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_USER_SESSION = {
  operation: "session-store.end-one-of-user",
  summary: "End one session of any user. For your backend",
  scope: "write",
  mutates: true,
  params: UserSessionParams,
  query: UserQuery,
  replies: {
    204: { description: "The session was ended, or did not exist" },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;
