import { assert } from "../../../shared/kernel/assert.ts";
import type { CallerOperation } from "../../../shared/kernel/idempotency.ts";
import { exceedsValues } from "../../../shared/kernel/json/exceeds-values.ts";
import { parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import {
  badHeader,
  idempotencyMismatch,
  invalid,
  preconditionFailed,
} from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { empty, json, jsonText } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { parsePrecondition } from "../../http/request/precondition.ts";
import { type Change, type Fields, fieldChanges } from "../changes.ts";
import type { NoSession, SuccessorCookie, UnknownSecret } from "../context.ts";
import { formatCookieDeletion, setCookie } from "../cookie.ts";
import { createSession } from "../create.ts";
import { type Device, listSessions } from "../devices.ts";
import { encodeFields } from "../fields.ts";
import { SESSION_BYTES_MAX } from "../lifetime-policy.ts";
import { readSession } from "../read.ts";
import {
  type CartLine,
  cartItemField,
  cookieLifetimeMs,
  type Lifetime,
  type Session,
} from "../record.ts";
import { endOtherSessions, endSession, endSessions } from "../revoke.ts";
import { rotateSession } from "../rotate.ts";
import { visibleTenants } from "../tenants.ts";
import { updateSession } from "../update.ts";
import {
  type Candidate,
  chooseCookie,
  cookieContextFor,
  cookieHeaders,
  ofTenants,
} from "./domain-cookie.ts";
import {
  ADD_CART_ITEM,
  CREATE,
  END,
  END_ONE,
  END_OTHERS,
  LIST,
  PATCH,
  PUT_CART_ITEM,
  READ,
  READ_CART,
  REMOVE_CART_ITEM,
  ROTATE,
} from "./endpoints.ts";
import { entityTag, parseVersion } from "./entity-tag.ts";
import { reject, SECRET_REMOVED } from "./problems.ts";
import { createContext } from "./request-context.ts";
import { userSessionRoutes } from "./user-session-routes.ts";
import { admittedCookies, checkOrigin, presentedCookies } from "./verify-cookie.ts";

export const sessionStoreRoutes = [
  endpoint("POST /sessions", CREATE, async (call) => {
    const { data: rawFields = [], device = null, guest, adopt = false, ...body } = call.body;
    const data = parseFields(call, "data", rawFields);
    if (data instanceof ErrorReply) return data;
    const { tenant } = call.principal;
    const idempotencyKey = call.header(IDEMPOTENCY_KEY.name) ?? null;
    const context = createContext(call);
    const badOrigin = checkOrigin(call);
    if (adopt && badOrigin !== null) return badOrigin;
    // An API key must not affect another tenant's sessions.
    const cookies = ofTenants(presentedCookies(call), visibleTenants(tenant, context.legacyOwner));
    // Without a trusted `Origin`, the cookie may be another user's, from the backend's cookie jar.
    const chosen = badOrigin === null ? await chooseCookie(context, cookies.candidates) : null;
    const replaces = chosen?.cookie ?? null;
    const options = {
      ...body,
      tenant,
      data,
      device,
      isGuest: guest,
      replaces,
      ...(adopt ? { adopts: replaces } : {}),
      idempotencyKey,
    };
    const created = await createSession(context, options);
    if ("isReplay" in created && created.isReplay) call.setHeader("Idempotency-Replayed", "true");
    switch (created.kind) {
      case "created":
        sendCookie(call, { cookie: created.cookie, lifeMs: cookieLifetimeMs(created) });
        return json(
          { ...lifetimeReply(created), ...(adopt ? { adopted: created.isAdopted } : {}) },
          201,
        );
      case "too_many_sessions":
      case "session_ended":
      case "other_user":
      case "too_large":
      case "too_many_fields":
        return reject(created.kind);
      case "idempotency_mismatch":
        return idempotencyMismatch();
      case "unknown_secret":
        return unknownSecret(created);
    }
  }),
  endpoint("GET /sessions", LIST, async (call) => {
    const { cookie } = await chosenCookie(call);
    const result = await listSessions(createContext(call), cookie);
    if (result.kind === "no_session") return noSession(result);
    sendCookie(call, result);
    return json({ sessions: result.devices.map(deviceReply) }, 200);
  }),
  endpoint("DELETE /sessions", END_OTHERS, async (call) => {
    const { cookie } = await chosenCookie(call);
    const endResult = await endOtherSessions(createContext(call), cookie);
    if (endResult.kind === "no_session") return noSession(endResult);
    sendCookie(call, endResult);
    return json({ ended: endResult.ended }, 200);
  }),
  endpoint("DELETE /sessions/{publicId}", END_ONE, async (call) => {
    const { publicId } = call.params;
    const { cookie } = await chosenCookie(call);
    if (publicId === cookie.publicId) return await signOut(call);
    const ended = await endSession(createContext(call), cookie, publicId);
    if (ended.kind === "no_session") return noSession(ended);
    return ended.kind === "left_behind" ? reject("no_session") : empty(204);
  }),
  endpoint("GET /session", READ, async (call) => {
    const session = await read(call);
    return session instanceof ErrorReply ? session : jsonText(sessionJson(session));
  }),
  endpoint("PATCH /session", PATCH, async (call) => {
    const { set: rawFields = [], unset = [] } = call.body;
    const set = parseFields(call, "set", rawFields);
    if (set instanceof ErrorReply) return set;
    const updated = await update(call, { changes: fieldChanges(set, unset) });
    return updated instanceof ErrorReply ? updated : json({ version: updated.version }, 200);
  }),
  endpoint("POST /session/rotate", ROTATE, async (call) => {
    const { cookie } = await chosenCookie(call);
    const rotated = await rotateSession(createContext(call), cookie, call.body.reason);
    if (rotated.kind === "no_session") return noSession(rotated);
    if (rotated.kind === "unknown_secret") return unknownSecret(rotated);
    sendCookie(call, { cookie: rotated.cookie, lifeMs: cookieLifetimeMs(rotated) });
    return json(lifetimeReply(rotated), 200);
  }),
  endpoint("GET /session/cart", READ_CART, async (call) => {
    const session = await read(call);
    return session instanceof ErrorReply ? session : json(cartReply(session.cart), 200);
  }),
  endpoint("PUT /session/cart/{sku}", PUT_CART_ITEM, async (call) => {
    const { quantity } = call.body;
    const { sku } = call.params;
    const changes: Change[] = [{ kind: "set", name: cartItemField(sku), value: String(quantity) }];
    const updated = await update(call, { changes, needsCart: true });
    return updated instanceof ErrorReply ? updated : json(cartReply(updated.cart), 200);
  }),
  endpoint("POST /session/cart/{sku}/add", ADD_CART_ITEM, async (call) => {
    const { quantity } = call.body;
    const { sku } = call.params;
    const changes: Change[] = [{ kind: "add", name: cartItemField(sku), value: quantity }];
    const idempotencyKey = call.header(IDEMPOTENCY_KEY.name);
    const caller =
      idempotencyKey === undefined ? null : { idempotencyKey, scope: `cart/${sku}/add` };
    const updated = await update(call, { changes, needsCart: true, caller });
    return updated instanceof ErrorReply ? updated : json(cartReply(updated.cart), 200);
  }),
  endpoint("DELETE /session/cart/{sku}", REMOVE_CART_ITEM, async (call) => {
    const changes: Change[] = [{ kind: "unset", name: cartItemField(call.params.sku) }];
    const updated = await update(call, { changes });
    return updated instanceof ErrorReply ? updated : empty(204);
  }),
  endpoint("DELETE /session", END, signOut),
  ...userSessionRoutes,
];

/** `outcome` is `unknown` when an earlier attempt of the call got no response: it may have taken effect. */
function noSession({ isAmbiguous = false }: NoSession): ErrorReply {
  return reject("no_session", isAmbiguous ? { outcome: "unknown" } : {});
}

function unknownSecret({ isRemoved = false }: UnknownSecret): ErrorReply {
  return reject("signing_secret_unknown", isRemoved ? SECRET_REMOVED : {});
}

/** Sets the new cookie on the response, if there is one. */
function sendCookie(call: Call, successor: SuccessorCookie): void {
  if (successor.cookie === null) return;
  addCookie(call, setCookie(callCookieContext(call), successor.cookie, successor.lifeMs));
}

function addCookie(call: Call, setCookieHeader: string): void {
  for (const cookieHeader of cookieHeaders(setCookieHeader, presentedCookies(call)))
    call.addCookie(cookieHeader);
}

const callCookieContext = (call: Call) => cookieContextFor(call.url, call.deps.config);

/** Returns the cookie to use in an endpoint that declares `SESSION_COOKIE`. */
async function chosenCookie(call: Call): Promise<Candidate> {
  const chosen = await chooseCookie(createContext(call), admittedCookies(call).candidates);
  assert(chosen !== null, "the call was admitted with a cookie");
  return chosen;
}

/** Responds with 204 even if the session had already ended, but with 401 if it is still open under a newer cookie. */
async function signOut(call: Call) {
  const context = createContext(call);
  const { candidates, ignored } = admittedCookies(call);
  await endSessions(context, ignored);
  const chosen = await chooseCookie(context, candidates);
  const ended = chosen && (await endSession(context, chosen.cookie));
  if (ended?.kind === "left_behind") return reject("no_session");
  addCookie(call, formatCookieDeletion(callCookieContext(call)));
  return empty(204);
}

/**
 * Encodes the fields as JSON, preserving numbers exactly as they appear in the body. Returns a rejection if a number is
 * too large.
 */
function parseFields(
  call: Call,
  part: "data" | "set",
  rawFields: readonly [string, unknown][],
): Fields | ErrorReply {
  if (rawFields.length === 0) return [];
  // The exact parse is slow, so what cannot fit is rejected before it.
  if (exceedsValues(rawFields, SESSION_BYTES_MAX)) return reject("too_large");
  const body = parseExactly(call.bodyText, Number.isFinite) as Readonly<
    Record<string, object | undefined>
  >;
  const encoded = encodeFields(Object.entries(body[part] ?? {}));
  if (encoded.kind === "fields") return encoded.fields;
  const message = "must not contain a number that is too large for a double (about 1.8e308)";
  return invalid("bad_body", [{ at: `body.${part}.${encoded.field}`, message }]);
}

/** Reads the session and sets the response headers. */
async function read(call: Call): Promise<Session | ErrorReply> {
  const { cookie, migrated } = await chosenCookie(call);
  const result = await readSession(createContext(call), cookie);
  if (result.kind === "no_session") return noSession(result);
  const { session } = result;
  sendCookie(call, { cookie: result.cookie ?? migrated, lifeMs: cookieLifetimeMs(session) });
  call.setHeader("ETag", `"${entityTag(session)}"`);
  return session;
}

interface UpdateCall {
  readonly changes: readonly Change[];
  readonly needsCart?: boolean;
  readonly caller?: CallerOperation | null;
}

/** Applies the changes and sets the response headers. Returns the stored version and cart, or a rejection. */
async function update(
  call: Call,
  request: UpdateCall,
): Promise<{ readonly version: string; readonly cart: readonly CartLine[] } | ErrorReply> {
  const condition = parsePrecondition(call);
  if (condition === null || condition.kind === "absent") {
    return badHeader({
      at: "header.If-None-Match",
      message: "cannot be used here; use If-Match",
    });
  }
  const { cookie } = await chosenCookie(call);
  const { publicId } = cookie;
  const version = condition.kind === "version" ? parseVersion(condition.version, publicId) : null;
  const updated = await updateSession(createContext(call), cookie, { ...request, version });
  if ("isReplay" in updated) {
    sendCookie(call, updated);
    if (updated.isReplay) call.setHeader("Idempotency-Replayed", "true");
  }
  switch (updated.kind) {
    case "done":
      call.setHeader("ETag", `"${entityTag({ publicId, version: updated.version })}"`);
      return updated;
    case "version":
      return preconditionFailed(call, "session", entityTag({ publicId, version: updated.version }));
    case "idempotency_mismatch":
      return idempotencyMismatch();
    case "no_session":
    case "too_large":
    case "too_many_fields":
    case "cart_full":
    case "quantity_range":
      return reject(updated.kind);
  }
}

function lifetimeReply(lifetime: Lifetime) {
  const { publicId, createdAtMs, idleExpiresAtMs, absoluteExpiresAtMs } = lifetime;
  return {
    publicId,
    createdAt: createdAtMs,
    idleExpiresAt: idleExpiresAtMs,
    absoluteExpiresAt: absoluteExpiresAtMs,
  };
}

/** The fields are stored as JSON texts, so they are sent without parsing them. */
function sessionJson(session: Session): string {
  const { userId, isGuest: guest, version, lastSeenAtMs: lastSeenAt } = session;
  const fields = session.data.map(([field, json]) => `"${field}":${json}`);
  const before = JSON.stringify({ ...lifetimeReply(session), userId, guest });
  const after = JSON.stringify({ ...cartReply(session.cart), version, lastSeenAt });
  return `${before.slice(0, -1)},"data":{${fields.join(",")}},${after.slice(1)}`;
}

function cartReply(lines: readonly CartLine[]) {
  return { cart: Object.fromEntries(lines), skus: lines.map(([sku]) => sku) };
}

function deviceReply({ publicId, device, createdAtMs, lastSeenAtMs, isCurrent }: Device) {
  return {
    publicId,
    device,
    createdAt: createdAtMs,
    lastSeenAt: lastSeenAtMs,
    current: isCurrent,
  };
}
