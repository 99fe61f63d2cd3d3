import { describe, it } from "vitest";
import { findRefusal, findSessionCookie, isErrorPage } from "./edge-responses.ts";

const response = (status: number, text = "", headers: Record<string, string> = {}) => ({
  status,
  text,
  header: (name: string) => headers[name] ?? null,
});
const OURS = { "Kv-Request-Id": "1" };

describe("a response of the edge", () => {
  it("is an error page with 502 or 520 to 530, unless it is ours", ({ expect }) => {
    const statuses = [500, 501, 502, 519, 520, 530, 531];
    expect(statuses.filter((status) => isErrorPage(response(status)))).toEqual([502, 520, 530]);
    expect(isErrorPage(response(502, "", OURS))).toBe(false);
    const problem = { "Content-Type": "application/problem+json" };
    expect(isErrorPage(response(502, '{"code":"internal"}', problem))).toBe(false);
    expect(isErrorPage(response(502, '{"error_code":502}', problem))).toBe(true);
  });

  it.for(["error code: 1027", "<span>Error</span>\n<span>1027</span>", '{"error_code":1027}'])(
    "names the daily limit: %j",
    (text, { expect }) => {
      expect(findRefusal(response(429, text))).toBe("daily_limit");
      expect(findRefusal(response(429, text, OURS))).toBeNull();
    },
  );

  it("is no refusal just because it contains that number", ({ expect }) => {
    expect(findRefusal(response(429, "Error 1015. Retry in 1027 ms."))).toBeNull();
  });
});

describe("the session cookie", () => {
  const foreign = "__cf_bm=a+sid=b; Expires=Thu, 31 Dec 2026 00:00:00 GMT";

  it.for(["sid", "__Host-sid", "__Secure-sid", "domain-sid"])(
    "is found by name: %s",
    (name, { expect }) => {
      expect(
        findSessionCookie(`${foreign}, sid=; Max-Age=0, ${name}=1+a; Path=/, ${foreign}`),
      ).toBe(`${name}=1+a`);
    },
  );

  it("can be cleared or absent", ({ expect }) => {
    expect([`${foreign}, sid=; Max-Age=0`, foreign, null].map(findSessionCookie)).toEqual([
      "sid=",
      null,
      null,
    ]);
  });
});
