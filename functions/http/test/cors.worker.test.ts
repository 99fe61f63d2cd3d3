import { env } from "cloudflare:workers";
import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { createTestService, type TestServiceOptions } from "./app-fixture.ts";
import { failingRoutes } from "./failing-routes.ts";

const shell = (options: Partial<TestServiceOptions> = {}) =>
  createTestService({ env, key: inject("apiKey"), routes: failingRoutes, ...options });

beforeEach(() => {
  spyOnLog("error");
});

describe("browsers of other origins", () => {
  const ORIGIN = "https://app.example";
  const preflight = {
    method: "OPTIONS",
    headers: {
      Authorization: "",
      Origin: ORIGIN,
      "Access-Control-Request-Method": "PUT",
      "Access-Control-Request-Headers": "authorization,idempotency-key",
    },
  };
  const allowing = (origins: string) => shell({ bindings: { CORS_ORIGINS: origins } });
  const corsHeaders = (headers: Headers) =>
    [...headers.keys()].filter((name) => name.startsWith("access-control-") || name === "vary");

  it("get no CORS headers when no origin is configured", async ({ expect }) => {
    const { call } = shell();
    const asked = await call("/t/things/a", { headers: { Origin: ORIGIN } });
    expect(corsHeaders(asked.headers)).toEqual([]);
    expect(corsHeaders((await call("/t/things/a", preflight)).headers)).toEqual([]);
  });

  it("may send a preflight request without a key", async ({ expect }) => {
    const { status, headers } = await allowing(`https://b.example ${ORIGIN}`).call(
      "/t/things/a",
      preflight,
    );
    expect(status).toBe(204);
    expect(headers.get("Access-Control-Allow-Origin")).toBe(ORIGIN);
    expect(headers.get("Access-Control-Allow-Methods")).toBe("GET, PUT, DELETE, HEAD, OPTIONS");
    expect(headers.get("Access-Control-Allow-Headers")?.toLowerCase().split(", ")).toEqual(
      expect.arrayContaining([
        "authorization",
        "content-type",
        "idempotency-key",
        "if-match",
        "kv-tenant",
      ]),
    );
    expect(headers.get("Access-Control-Max-Age")).toBe("600");
    expect(headers.get("Vary")).toBe("Origin");
    expect(headers.get("Access-Control-Allow-Credentials")).toBeNull();
  });

  it("get no methods in a preflight request for an unknown path", async ({ expect }) => {
    const { call } = allowing(ORIGIN);
    const plain = { method: "OPTIONS", headers: { Origin: ORIGIN } };
    for (const answer of [await call("/nowhere", preflight), await call("/t/things/a", plain)]) {
      expect(corsHeaders(answer.headers)).toEqual([
        "access-control-allow-origin",
        "access-control-expose-headers",
        "vary",
      ]);
    }
  });

  it("may read responses, errors, and the headers of this service", async ({ expect }) => {
    const { call } = allowing(ORIGIN);
    for (const path of ["/t/things/a", "/nowhere", "/t/raised/x"]) {
      const { headers } = await call(path, { headers: { Origin: ORIGIN } });
      expect([path, headers.get("Access-Control-Allow-Origin")]).toEqual([path, ORIGIN]);
      expect(headers.get("Access-Control-Expose-Headers")?.split(", ")).toEqual(
        expect.arrayContaining([
          "ETag",
          "Date",
          "Retry-After",
          "RateLimit",
          "RateLimit-Policy",
          "Server-Timing",
          "Idempotency-Replayed",
          "Kv-Cost",
          "Kv-Request-Id",
          "Kv-Session",
        ]),
      );
    }
  });

  it("of an origin that is not configured get no CORS headers, and the response has Vary", async ({
    expect,
  }) => {
    const { call } = allowing(ORIGIN);
    for (const origin of ["https://evil.example", `${ORIGIN}.evil.example`, "null", ""]) {
      const headers = origin === "" ? {} : { Origin: origin };
      const answer = await call("/t/things/a", { headers });
      expect([origin, corsHeaders(answer.headers)]).toEqual([origin, ["vary"]]);
    }
  });

  it("get the headers, and pages of the service itself do not need them", async ({ expect }) => {
    const own = "http://shell.test";
    const answer = await allowing(`${own} ${ORIGIN}`).call("/t/things/a", {
      headers: { Origin: own },
    });
    expect(corsHeaders(answer.headers)).toEqual(["vary"]);
  });

  it("are all allowed by *", async ({ expect }) => {
    const { headers } = await allowing("*").call("/t/things/a", { headers: { Origin: ORIGIN } });
    expect(headers.get("Access-Control-Allow-Origin")).toBe("*");
  });
});
