import { createHmac } from "node:crypto";
import * as fc from "fast-check";
import { describe, it } from "vitest";
import {
  cookieContext,
  encodeSignedCookie,
  findCookie,
  formatCookieDeletion,
  type SessionCookie,
  setCookie,
  verifyCookie,
} from "./cookie.ts";

const K1 = { kid: "k1", secret: "a".repeat(32) };
const K2 = { kid: "k2", secret: "b".repeat(32) };
const INSTANCE = "main";
const COOKIE: SessionCookie = {
  tenant: "acme",
  userHash: "0123456789abcdef".repeat(2),
  publicId: "p".repeat(22),
  token: "t".repeat(43),
};

const base64url = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".split("");
const text = (length: number, alphabet = base64url) =>
  fc.string({ unit: fc.constantFrom(...alphabet), minLength: length, maxLength: length });
const anyCookie = fc.record({
  tenant: fc.stringMatching(/^[A-Za-z0-9._~:@-]{1,128}$/),
  userHash: text(32, "0123456789abcdef".split("")),
  publicId: text(22),
  token: text(43),
});

describe("a cookie", () => {
  it("that was verified once still needs its instance and its secret", ({ expect }) => {
    const sealed = encodeSignedCookie(COOKIE, INSTANCE, K1);
    const open = (instance: string, secret: string) =>
      verifyCookie(sealed, { instance, secrets: [{ kid: K1.kid, secret }] });
    expect(open(INSTANCE, K1.secret)).toEqual(COOKIE);
    for (let time = 0; time < 2; time += 1) {
      expect([open("other", K1.secret), open(INSTANCE, K2.secret)]).toEqual([null, null]);
    }
    expect(open(INSTANCE, K1.secret)).toEqual(COOKIE);
  });

  it("round-trips, whatever names it contains", async ({ expect }) => {
    await fc.assert(
      fc.property(anyCookie, (cookie) => {
        const sealed = encodeSignedCookie(cookie, INSTANCE, K1);
        expect(verifyCookie(sealed, { instance: INSTANCE, secrets: [K2, K1] })).toEqual(cookie);
        expect(sealed).toMatch(/^[\x21\x23-\x2b\x2d-\x3a\x3c-\x5b\x5d-\x7e]{1,400}$/);
      }),
    );
  });

  it("is signed with HMAC-SHA-256 over the instance and all its content", ({ expect }) => {
    const sealed = encodeSignedCookie(COOKIE, INSTANCE, K1);
    const { tenant, userHash, publicId, token } = COOKIE;
    const output = `1+k1+${tenant}+${userHash}+${publicId}+${token}`;
    const seal = createHmac("sha256", K1.secret).update(`session-cookie\n${INSTANCE}\n${output}`);
    expect(sealed).toBe(`${output}+${seal.digest("base64url")}`);
  });

  it("is rejected if a single character is changed", ({ expect }) => {
    const sealed = encodeSignedCookie(COOKIE, INSTANCE, K1);
    const keys = { instance: INSTANCE, secrets: [K1, { ...K2, secret: K1.secret }] };
    for (let at = 0; at < sealed.length; at += 1) {
      for (const other of ["A", "0", "+", "k", "2"]) {
        if (sealed[at] === other) continue;
        const forged = sealed.slice(0, at) + other + sealed.slice(at + 1);
        expect(verifyCookie(forged, keys), forged).toBeNull();
      }
    }
  });

  it("is verified only with the secret that its kid names", ({ expect }) => {
    const sealed = encodeSignedCookie(COOKIE, INSTANCE, K1);
    expect(verifyCookie(sealed, { instance: INSTANCE, secrets: [K2] })).toBeNull();
    const swapped = [
      { kid: "k1", secret: K2.secret },
      { kid: "k2", secret: K1.secret },
    ];
    expect(verifyCookie(sealed, { instance: INSTANCE, secrets: swapped })).toBeNull();
    expect(verifyCookie(sealed, { instance: "other", secrets: [K1] })).toBeNull();
  });

  it("is rejected at any other length", ({ expect }) => {
    const sealed = encodeSignedCookie(COOKIE, INSTANCE, K1);
    const keys = { instance: INSTANCE, secrets: [K1] };
    for (const forged of ["", "1", sealed.slice(0, -1), `${sealed}A`, `${sealed} `, ` ${sealed}`]) {
      expect(verifyCookie(forged, keys)).toBeNull();
    }
  });
});

describe("the name and the attributes of the cookie", () => {
  it("are those of a secure host unless it is plain http to this machine", ({ expect }) => {
    const nameAt = (url: string) => cookieContext(url).name;
    for (const url of [
      "http://127.0.0.1:8787/x",
      "http://localhost/",
      "http://shop.localhost:3000/",
      "http://[::1]:1/",
      "http://127.9.9.9/",
    ]) {
      expect([url, nameAt(url)]).toEqual([url, "sid"]);
    }
    for (const url of [
      "https://127.0.0.1/",
      "https://a.example/",
      "http://a.example/",
      "http://localhost.evil/",
      "http://127.0.0.1.evil/",
      "http://0.0.0.0/",
    ]) {
      expect([url, nameAt(url)]).toEqual([url, "__Host-sid"]);
    }
  });

  it("stay secure with SESSION_LAN_HTTP, except for plain http to the local network", ({
    expect,
  }) => {
    const plain = ["10.1.2.3", "172.16.0.1", "172.31.0.1:80", "192.168.1.20:8787", "mac.local:1"];
    const secure = [
      "172.32.0.1",
      "192.169.0.1",
      "110.1.2.3",
      "10.1.2.3.example",
      "a.local.example",
    ];
    const hosts = [...plain, ...secure, "shop.example", "shop.example/a.local", "a.local@example"];
    const plainAt = (scheme: string, allowsLanHttp: boolean) =>
      hosts.filter((host) => !cookieContext(`${scheme}://${host}/`, allowsLanHttp).isSecure);
    expect(plainAt("http", true)).toEqual(plain);
    expect([plainAt("https", true), plainAt("http", false)]).toEqual([[], []]);
  });

  it("keep it from scripts, other sites and other paths", ({ expect }) => {
    const secure = cookieContext("https://a.example/");
    expect(setCookie(secure, "x", 1_999)).toBe(
      "__Host-sid=x; Max-Age=1; Path=/; HttpOnly; Secure; SameSite=Lax",
    );
    expect(formatCookieDeletion(secure)).toBe(
      "__Host-sid=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
    );
    expect(setCookie(cookieContext("http://127.0.0.1/"), "x", 1_000)).toBe(
      "sid=x; Max-Age=1; Path=/; HttpOnly; SameSite=Lax",
    );
  });
});

describe("a Cookie header", () => {
  const inHeader = (header: string | undefined, name: "sid" | "__Host-sid" = "sid") =>
    findCookie(header, name, (text) => (text.startsWith("x") ? null : text));

  it("yields the cookie with the given name", ({ expect }) => {
    expect(inHeader(undefined)).toBeNull();
    expect(inHeader("")).toBeNull();
    expect(inHeader("sid=a")).toBe("a");
    expect(inHeader("a=1; sid=b; c=2")).toBe("b");
    expect(inHeader("a=1;sid=b=c;d")).toBe("b=c");
    expect(inHeader("xsid=a; __Host-sid=b")).toBeNull();
    expect(inHeader("__Host-sid=b", "__Host-sid")).toBe("b");
  });

  it("ignores a name that begins with a Unicode space", ({ expect }) => {
    for (const space of ["\u00a0", "\u0085", "\u2000", "\u3000", "\ufeff", "\v", "\f"]) {
      expect(inHeader(`${space}__Host-sid=a`, "__Host-sid"), JSON.stringify(space)).toBeNull();
      expect(inHeader(`__Host-sid=b; ${space}__Host-sid=a`, "__Host-sid")).toBe("b");
    }
    expect(inHeader("a=1;\t sid=b \t; c=2")).toBe("b");
  });

  it("yields the valid cookie among several, and none if two are valid, since one may be planted", ({
    expect,
  }) => {
    expect(inHeader("sid=x1; sid=a; sid=x2")).toBe("a");
    expect(inHeader("sid=x1; sid=x2")).toBeNull();
    expect(inHeader("sid=a; sid=b")).toBeNull();
    expect(inHeader("sid=a; sid=a")).toBe("a");
  });

  it("has at most eight cookies of a name verified", ({ expect }) => {
    const opened: string[] = [];
    const header = Array.from({ length: 20 }, (_, which) => `sid=${which}`).join("; ");
    findCookie(header, "sid", (text) => {
      opened.push(text);
      return null;
    });
    expect(opened).toHaveLength(8);
  });

  it("yields the original cookie, however it was encoded in transit", async ({ expect }) => {
    await fc.assert(
      fc.property(anyCookie, (cookie) => {
        const sealed = encodeSignedCookie(cookie, INSTANCE, K1);
        for (const sent of [
          sealed,
          `"${sealed}"`,
          encodeURIComponent(sealed),
          sealed.replaceAll("+", "%2b"),
          encodeURIComponent(`"${sealed}"`),
          sealed.replaceAll("+", " "),
        ]) {
          const header = `a="1"; sid=${sent}; b=%`;
          expect(findCookie(header, "sid", (text) => text)).toBe(sealed);
        }
        expect(findCookie(`sid=${sealed}; sid="${sealed}"`, "sid", (text) => text)).toBe(sealed);
      }),
    );
  });
});
