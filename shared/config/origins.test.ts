import { describe, it } from "vitest";
import { isOrigin, isOriginAllowed } from "./origins.ts";

const HERE = "http://127.0.0.1:8787/session-store/session";
const DEPLOYED = "https://api.example/session-store/session";

describe("a list of origins", () => {
  it("allows a listed origin, for any service", ({ expect }) => {
    const origins = ["https://app.example"];
    for (const url of [HERE, DEPLOYED]) {
      expect(isOriginAllowed(origins, { origin: "https://app.example", url })).toBe(true);
      expect(isOriginAllowed(origins, { origin: "https://app.example:444", url })).toBe(false);
      expect(isOriginAllowed(origins, { origin: "http://localhost:3000", url })).toBe(false);
    }
  });

  it("cannot have a wildcard, which would match no page", ({ expect }) => {
    expect(["https://*.shop.example", "https://a.shop.example"].map(isOrigin)).toEqual([
      false,
      true,
    ]);
  });

  it.for([
    "http://localhost",
    "http://localhost:3000",
    "https://localhost:5173",
    "http://127.0.0.1:3000",
    "http://[::1]:3000",
  ])("with localhost allows %s, but only for a service on this machine", (origin, { expect }) => {
    expect(isOriginAllowed(["localhost"], { origin, url: HERE })).toBe(true);
    expect(isOriginAllowed(["localhost"], { origin, url: "http://localhost/" })).toBe(true);
    expect(isOriginAllowed(["localhost"], { origin, url: DEPLOYED })).toBe(false);
    expect(isOriginAllowed(["localhost"], { origin, url: "https://localhost.example/" })).toBe(
      false,
    );
  });

  it.for([
    "https://evil.example",
    "http://localhost.evil.example",
    "http://localhost:3000.evil.example",
    "http://evil.example/http://localhost",
    "http://192.168.1.2:3000",
    "null",
    "",
  ])("with localhost does not allow %s", (origin, { expect }) => {
    expect(isOriginAllowed(["localhost"], { origin, url: HERE })).toBe(false);
  });
});
