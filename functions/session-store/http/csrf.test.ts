import { describe, it } from "vitest";
import { isTrustedRequest } from "./csrf.ts";

const URL_HERE = "https://api.example/session-store/session";
const APP = "https://app.example";

const asks = (method: string, origin: string | undefined, site?: string) => {
  const header = (name: string) => (name === "Origin" ? origin : site);
  return isTrustedRequest({ method, url: URL_HERE, header }, [APP]);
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
