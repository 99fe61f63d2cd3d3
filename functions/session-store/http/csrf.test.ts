import { describe, it } from "vitest";
import { cookieContext } from "../cookie.ts";
import { isTrustedRequest } from "./csrf.ts";

const URL_HERE = "https://api.example/session-store/session";
const APP = "https://app.example";

const asks = (method: string, origin: string | undefined, site?: string) => {
  const header = (name: string) => (name === "Origin" ? origin : site);
  return isTrustedRequest({ method, url: URL_HERE, header }, [APP], () => cookieContext(URL_HERE));
};

describe("a call with a cookie", () => {
  it("may read from any origin", ({ expect }) => {
    for (const method of ["GET", "HEAD", "OPTIONS"]) {
      expect(asks(method, undefined)).toBe(true);
      expect(asks(method, "https://evil.example")).toBe(true);
    }
  });

  it("may change something only from the service's own origin and from the allowed ones", ({
    expect,
  }) => {
    for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
      expect(asks(method, "https://api.example")).toBe(true);
      expect(asks(method, APP)).toBe(true);
      for (const origin of [
        undefined,
        "",
        "null",
        "http://api.example",
        "https://api.example:444",
        `${APP}.evil`,
        "https://sub.app.example",
      ]) {
        expect([method, origin, asks(method, origin)]).toEqual([method, origin, false]);
      }
    }
  });

  it("may change something from a form on a page without a referrer, if it is the service's own", ({
    expect,
  }) => {
    const sites = ["same-origin", "same-site", "cross-site", "none", undefined];
    const may = sites.filter((site) => asks("POST", "null", site));
    expect(may).toEqual(["same-origin"]);
  });
});

describe("a WebSocket upgrade", () => {
  const PROXIED = "http://api.example/live";
  const HIJACK = { Upgrade: "websocket", Origin: "https://blog.example", Cookie: "__Host-sid=a" };

  function opens(
    changes: Readonly<Record<string, string | undefined>>,
    url = URL_HERE,
    context = cookieContext(URL_HERE),
  ) {
    const headers = new Map(Object.entries({ ...HIJACK, ...changes }));
    const header = (name: string) => headers.get(name);
    return isTrustedRequest({ method: "GET", url, header }, [APP], () => context);
  }

  it.for([
    [{}, false],
    [{ Upgrade: "h2c, WebSocket" }, false],
    [{ Origin: "null" }, false],
    [{ Origin: "http://api.example" }, false],
    [{ "Sec-Fetch-Site": "same-site" }, false],
    [{ "Sec-Fetch-Site": "same-origin" }, true],
    [{ Origin: "https://api.example" }, true],
    [{ Origin: APP }, true],
    [{ Origin: undefined }, true],
    [{ Cookie: undefined }, true],
    [{ Cookie: "sid=of-another-library" }, true],
    [{ Upgrade: undefined }, true],
  ] as const)("with %o is admitted: %s", ([changes, isAdmitted], { expect }) => {
    expect(opens(changes)).toBe(isAdmitted);
  });

  it("is checked for either cookie if subdomains share the session", ({ expect }) => {
    const hostOnly = cookieContext(URL_HERE);
    const shared = { name: "__Secure-sid", isSecure: true, hostOnly } as const;
    for (const Cookie of ["__Secure-sid=a", "__Host-sid=a"])
      expect(opens({ Cookie }, URL_HERE, shared)).toBe(false);
  });

  it("is admitted behind a proxy only from the host that it was sent to", ({ expect }) => {
    const Origin = "https://api.example";
    expect(opens({ Origin }, PROXIED)).toBe(true);
    expect(opens({ Origin, Host: "api.example" }, "http://localhost/live")).toBe(true);
    expect(opens({ Origin: `${Origin}:444` }, PROXIED)).toBe(false);
    expect(opens({ "X-Forwarded-Host": "blog.example" }, PROXIED)).toBe(false);
  });
});
