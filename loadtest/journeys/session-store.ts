/**
 * @module
 * Sessions under load: reads and edits of 300 sessions by their cookies, additions to their carts, sign-ins, and forged
 * cookies. The content of every reply is checked. After the load each session must contain every edit.
 */
import { findSessionCookie } from "../../local/command-support/edge-responses.ts";
import { type Call, cartCalls, sessionCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Observation } from "../protocol/k6-output.ts";
import type { Client, HttpResponse } from "./lib/client.ts";
import {
  checkResponse,
  type Fields,
  finding,
  isObject,
  type ResponseCheck,
  range,
  requireStatus,
  toObservation,
} from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Run } from "./lib/journey.ts";
import {
  expectedSessions,
  type PlannedRequest,
  planRequest,
  SESSION_COUNT,
  sessionViolations,
} from "./models/sessions.ts";

export const meta = {
  pattern: "session-store",
  workload:
    "50% reads of a session, 30% edits of one of its 100 fields, 10% additions to its cart, 5% sign-ins, 5% forged cookies; 300 sessions chosen by Zipf 0.6",
  verifies:
    "each session contains its edits and each addition to its cart once, and its version equals the number of changes; a forged cookie was rejected without a store request",
  consistency: "linearizable",
  operations: [
    { id: "read", label: "Read a session", kind: "read", share: 0.5, storeCommands: 4 },
    { id: "edit", label: "Edit a field", kind: "write", share: 0.3, storeCommands: 7 },
    { id: "add", label: "Add to the cart", kind: "write", share: 0.1, storeCommands: 7 },
    { id: "sign-in", label: "Create a session", kind: "write", share: 0.05, storeCommands: 9 },
    {
      id: "forged",
      label: "Read with a forged cookie",
      kind: "read",
      share: 0.05,
      storeCommands: 0,
    },
  ],
  evidence: [
    { id: "created", label: "new sessions", required: "always", isGrowth: true },
    { id: "changed", label: "edits of a session or its cart", required: "always" },
    { id: "forged", label: "forged cookies rejected", required: "always" },
  ],
  overheadRequests: 2_000,
  overheadCommands: 12_000,
} as const satisfies JourneyMeta;

const SHARES = meta.operations.map((operation) => operation.share);
const [READ, EDIT, ADD, SIGN_IN] = [0, 1, 2, 3] as const;

/** The evidence that each operation counts toward. */
const EVENTS = [undefined, "changed", "changed", "created", "forged"];

/**
 * Against a deployment, a session of the setup can go unused for hours, so it lives as long as the longest load. Sign-ins
 * during the load keep the default timeouts, because nothing deletes them.
 */
const LONG_TIMEOUTS = { idleMs: 48 * 3_600_000, absoluteMs: 48 * 3_600_000 };

const userName = (run: Run, session: number) => `lab-${run.id}-${session}`;

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: () =>
    range(SESSION_COUNT).map((session) => toObservation("write", `session-${session}`, 1)),
  obtain: createSessions,
  request,
  verify,
  // Sessions that were created during the load are left to expire.
  cleanUp(service, _, cookies) {
    service.sendAll(cookies.map((cookie) => ({ ...sessionCalls.end(), cookie })));
  },
});

/** Creates the sessions and returns their cookies. */
function createSessions(service: Client, run: Run): string[] {
  const calls = range(SESSION_COUNT).map((session) =>
    signIn(userName(run, session), run.isRemote ? LONG_TIMEOUTS : {}),
  );
  return service.sendAll(calls).map((reply) => {
    requireStatus(reply, [201], "creating a session");
    return parseCookie(reply) ?? "";
  });
}

function signIn(userId: string, timeouts: Partial<typeof LONG_TIMEOUTS> = {}): Call {
  return {
    ...sessionCalls.begin({ userId, data: {}, device: "lab", ...timeouts }),
    idempotencyKey: userId,
  };
}

/** Returns `name=value` of the session cookie that a reply sets. */
function parseCookie(reply: HttpResponse): string | null {
  const cookie = findSessionCookie(reply.header("Set-Cookie"));
  return cookie?.includes("+") ? cookie : null;
}

function request(service: Client, run: Run, index: number, cookies: readonly string[]) {
  const plannedRequest = planRequest(run.seed, index, SHARES);
  const { operation } = plannedRequest;
  const reply = service.send(
    buildCall(run, plannedRequest, index, cookies[plannedRequest.session] ?? ""),
  );
  const outcome = checkResponse(reply, [expectedStatus(operation)], (body) => {
    if (operation === READ) return checkSession(run, plannedRequest, body);
    if (operation === EDIT || operation === ADD) return checkChange(plannedRequest, reply, body);
    if (operation !== SIGN_IN) return { violation: checkForged(reply, body) };
    return {
      violation: parseCookie(reply) === null ? "no_cookie: the reply sets no cookie" : null,
    };
  });
  const isFailedChange = outcome.violation !== null && (operation === EDIT || operation === ADD);
  const attempted = isFailedChange
    ? toObservation("write", `session-${plannedRequest.session}`, 0)
    : undefined;
  return { operation, ...outcome, attempted, event: EVENTS[operation] };
}

function expectedStatus(operation: number): number {
  if (operation === SIGN_IN) return 201;
  return operation <= ADD ? 200 : 401;
}

function buildCall(
  run: Run,
  { operation, field, item }: PlannedRequest,
  index: number,
  cookie: string,
): Call {
  if (operation === READ) return { ...sessionCalls.read(), cookie };
  if (operation === EDIT)
    return { ...sessionCalls.edit({ set: { [`f${field}`]: index } }), cookie };
  if (operation === SIGN_IN) return signIn(`${userName(run, SESSION_COUNT)}-${index}`);
  if (operation !== ADD) return { ...sessionCalls.read(), cookie: forgeCookie(cookie, index) };
  const add = cartCalls(`article-${item}`).add({ quantity: 1 });
  return { ...add, idempotencyKey: `lab-${run.id}-${index}`, cookie };
}

/** Returns the cookie with a different token but the original signature. */
function forgeCookie(cookie: string, index: number): string {
  const parts = cookie.split("+");
  parts[5] = String(index).padStart(43, "0");
  return parts.join("+");
}

function checkSession(run: Run, { session }: PlannedRequest, body: Fields): ResponseCheck {
  if (body["userId"] !== userName(run, session)) {
    return { violation: "wrong_session: the response is about another session" };
  }
  if (!isObject(body["data"]) || !isObject(body["cart"])) {
    return { violation: "wrong_answer: data or cart is missing" };
  }
  return observeVersion("read", session, body["version"]);
}

function checkChange(
  { operation, session, item }: PlannedRequest,
  reply: HttpResponse,
  body: object,
): ResponseCheck {
  const { version, cart }: { readonly version?: unknown; readonly cart?: unknown } = body;
  if (operation === EDIT) return observeVersion("write", session, version);
  const quantity = isObject(cart) ? cart[`article-${item}`] : null;
  if (typeof quantity !== "number" || quantity < 1) {
    return { violation: "wrong_cart: the added item is missing" };
  }
  return observeVersion("write", session, /\.(\d+)"$/.exec(reply.header("Etag") ?? "")?.[1]);
}

function observeVersion(
  kind: Observation["kind"],
  session: number,
  version: unknown,
): ResponseCheck {
  const number = typeof version === "string" ? Number(version) : Number.NaN;
  if (!Number.isSafeInteger(number)) return { violation: `wrong_version: ${version}` };
  return { violation: null, history: [toObservation(kind, `session-${session}`, number)] };
}

function checkForged(reply: HttpResponse, body: Fields): string | null {
  if (body["code"] !== "no_session") return `wrong_code: ${body["code"]}`;
  const cost = reply.header("Kv-Cost");
  return cost === "trips=0, requests=0" ? null : `wrong_cost: ${cost}`;
}

function verify(service: Client, run: FinishedRun, cookies: readonly string[]) {
  const resultOf = (indexes: readonly number[]) =>
    expectedSessions({ seed: run.seed, indexes }, SHARES, { patch: EDIT, add: ADD });
  const expected = {
    applied: resultOf(run.indexes.filter((index) => !run.unknown.has(index))),
    unknown: resultOf([...run.unknown]),
  };
  const final: Observation[] = [];
  const violations: string[] = [];
  const replies = service.sendAll(cookies.map((cookie) => ({ ...sessionCalls.read(), cookie })));
  for (const [session, reply] of replies.entries()) {
    const body = reply.json();
    if (reply.status !== 200 || !isObject(body)) {
      violations.push(`session ${session} could not be read: status ${reply.status}`);
      continue;
    }
    final.push(toObservation("read", `session-${session}`, Number(body["version"])));
    const { data, cart, version } = body;
    const stored = { data: isObject(data) ? data : {}, cart: isObject(cart) ? cart : {}, version };
    violations.push(...sessionViolations(session, stored, expected));
  }
  const name =
    "each session contains every edit and every addition, and its version equals the number of changes";
  return { findings: [finding(name, replies.length, violations)], final };
}
