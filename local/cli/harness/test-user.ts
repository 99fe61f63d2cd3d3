/** @module A signed-in user, whose requests carry cookies and an `Origin` as a browser's do. */
import type { TestHarness } from "wrangler";
import type { InputOf } from "../../../shared/client/call-types.ts";
import type { Kv } from "../../../shared/client/patterns/create-kv.ts";
import { KvError } from "../../../shared/client/problem.ts";

const CREATE_SESSION = "POST /session-store/sessions";

type Fetch = TestHarness["fetch"];

/**
 * `userId`, and optionally `data`, `device`, `guest`, `idleMs` and `absoluteMs`, as `signInOrThrow` takes them.
 *
 * @interface
 */
export type TestSignIn = Omit<InputOf<typeof CREATE_SESSION>["body"], "adopt">;

export interface TestUser {
  /**
   * Sends a request with the user's cookies and the app's own `Origin`, unless `init` has those headers. It retains the
   * cookies that responses set, and does not follow redirects.
   */
  fetch(url: string | URL, init?: Parameters<Fetch>[1]): ReturnType<Fetch>;
  /** The current `Cookie` header, for another client. */
  readonly cookie: string;
}

interface App {
  readonly kv: Kv;
  readonly fetch: Fetch;
  readonly url: URL;
}

export async function signIn({ kv, fetch, url: appUrl }: App, body: TestSignIn): Promise<TestUser> {
  const { error, response } = await kv.request(CREATE_SESSION, { body });
  if (error) throw new KvError(error);
  const cookies = new Map<string, string>();
  const store = (lines: readonly string[]) => {
    for (const line of lines) {
      const [, name = "", value = ""] = /^([^=;]*)=([^;]*)/.exec(line) ?? [];
      if (value === "") cookies.delete(name);
      else cookies.set(name, value);
    }
  };
  store(response.headers.getSetCookie());
  // The session cookie is called `__Host-sid` on hosts other than localhost. Set that name too, for requests with an
  // absolute URL.
  cookies.set("__Host-sid", [...cookies.values()].join());
  const cookie = () => [...cookies].map((pair) => pair.join("=")).join("; ");
  return {
    get cookie() {
      return cookie();
    },
    async fetch(path, init) {
      const url = new URL(path, appUrl);
      const headers = new Headers(init?.headers as ConstructorParameters<typeof Headers>[0]);
      if (!headers.has("Cookie")) headers.set("Cookie", cookie());
      if (!headers.has("Origin")) headers.set("Origin", url.origin);
      const userResponse = await fetch(url, { redirect: "manual", ...init, headers: [...headers] });
      store(userResponse.headers.getSetCookie());
      return userResponse;
    },
  };
}
