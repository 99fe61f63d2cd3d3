/** @module The smoke checks for session-store. */
import { createClient } from "../../../../shared/client/index.ts";
import { findSessionCookie } from "../../../command-support/edge-responses.ts";
import {
  type Check,
  expectEqual,
  expectListed,
  type Fixture,
  TRICKY_JSON,
  TTL_MS,
  unwrap,
} from "./check.ts";

const SESSION = "/session-store/session";

export const SESSION_CHECKS: readonly Check[] = [
  {
    name: "data, cart and rotation",
    async run(fixture) {
      const { request, signIn } = createBrowser(fixture);
      await signIn({ userId: `${fixture.key}-guest`, guest: true });
      await unwrap(request(`PATCH ${SESSION}`, { body: { set: TRICKY_JSON } }));
      const item = { path: { sku: "sku-1" }, body: { quantity: 2 } };
      await unwrap(request(`PUT ${SESSION}/cart/{sku}`, item));
      await unwrap(request(`POST ${SESSION}/cart/{sku}/add`, item));
      const { adopted } = await signIn({ userId: `${fixture.key}-buyer`, adopt: true });
      await unwrap(request(`POST ${SESSION}/rotate`, { body: { reason: "periodic" } }));
      const { data, cart } = await unwrap(request(`GET ${SESSION}`));
      const expected = { adopted: true, data: TRICKY_JSON, cart: { "sku-1": 4 } };
      expectEqual("session after signing in", { adopted, data, cart }, expected);
      await unwrap(request(`DELETE ${SESSION}`));
      const sessionsAfterSignOut = await fixture.kv.sessions(`${fixture.key}-buyer`).list();
      expectEqual("number of sessions after signing out", sessionsAfterSignOut.length, 0);
    },
  },
  {
    name: "several devices",
    async run(fixture) {
      const userId = `${fixture.key}-devices`;
      const sessions = fixture.kv.sessions(userId);
      const { request, signIn } = createBrowser(fixture);
      const first = await createBrowser(fixture).signIn({ userId });
      await createBrowser(fixture).signIn({ userId });
      const last = await signIn({ userId });
      await expectListed(
        "number of sessions in the list of users",
        async (cursor) => {
          const page = await unwrap(request("GET /session-store/users", { query: { cursor } }));
          const own = page.users.filter((user) => user.userId === userId);
          return { items: own.map((user) => user.sessions), cursor: page.cursor };
        },
        [3],
      );
      await sessions.end(first.publicId);
      const { ended } = await unwrap(request("DELETE /session-store/sessions"));
      expectEqual("number of other sessions", ended, 1);
      const listed = await unwrap(request("GET /session-store/sessions"));
      const remaining = listed.sessions.map(({ publicId }) => publicId === last.publicId);
      expectEqual("remaining sessions", remaining, [true]);
      expectEqual("result of ending all sessions", await sessions.endAll(), { ended: 1 });
      expectEqual(
        "status of an ended session",
        (await request(`GET ${SESSION}`)).error?.status,
        401,
      );
    },
  },
];

/** A client that keeps its session cookie and sends an `Origin`, like a browser. */
function createBrowser({ service, kv, defer }: Fixture) {
  let cookie = "";
  const { request } = createClient({
    ...service,
    async fetch(url, init) {
      const headers = { ...init.headers, Cookie: cookie, Origin: new URL(url).origin };
      const response = await (service.fetch ?? fetch)(url, { ...init, headers });
      cookie = findSessionCookie(response.headers.get("Set-Cookie")) ?? cookie;
      return response;
    },
  });
  const signIn = (user: { userId: string; guest?: boolean; adopt?: boolean }) => {
    defer(() => kv.sessions(user.userId).endAll());
    const body = { ...user, idleMs: TTL_MS, absoluteMs: TTL_MS };
    return unwrap(request("POST /session-store/sessions", { body }));
  };
  return { request, signIn };
}
