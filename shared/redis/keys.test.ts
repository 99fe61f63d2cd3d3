import * as fc from "fast-check";
import { describe, it } from "vitest";
import { type KeySpace, storeKey, stripTenant, tenantKey } from "./keys.ts";

const SPACE: KeySpace = { instance: "main", pattern: "leaderboard", node: null, tenant: "acme" };

/** Random text that is biased toward the special characters of keys. */
const component = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.string({ unit: fc.constantFrom(":", "-", "%", "2", "D", "3", "A", "a") }),
);

const place = fc.record({
  space: fc.record({
    instance: component,
    pattern: component,
    node: fc.option(component),
    tenant: component,
  }),
  parts: fc.array(component, { maxLength: 3 }),
});

describe("a store key", () => {
  it("lists instance, pattern, node, tenant and parts in readable form", ({ expect }) => {
    expect(storeKey(SPACE, "board", "weekly~2026.W47")).toBe(
      "main:leaderboard:-:acme:board:weekly~2026.W47",
    );
    expect(storeKey({ ...SPACE, node: "node-1" }, "a:b", "ü")).toBe(
      "main:leaderboard:node-1:acme:a%3Ab:%C3%BC",
    );
  });

  it("distinguishes a node with the name - from no node", ({ expect }) => {
    expect(storeKey({ ...SPACE, node: "-" })).not.toBe(storeKey(SPACE));
  });

  it("distinguishes an empty part from no part", ({ expect }) => {
    expect(storeKey(SPACE, "")).not.toBe(storeKey(SPACE));
  });

  it("is different for different parts", async ({ expect }) => {
    await fc.assert(
      fc.property(place, place, (a, b) => {
        const isSameKey = storeKey(a.space, ...a.parts) === storeKey(b.space, ...b.parts);
        expect(isSameKey).toBe(JSON.stringify(a) === JSON.stringify(b));
      }),
      { numRuns: 2_000 },
    );
  });

  it("can be decoded into its parts", async ({ expect }) => {
    await fc.assert(
      fc.property(place, ({ space, parts }) => {
        const [instance, pattern, node, tenant, ...rest] = storeKey(space, ...parts).split(":");
        const texts = [instance, pattern, tenant, ...rest].map((text) =>
          decodeURIComponent(text ?? ""),
        );
        expect(texts).toEqual([space.instance, space.pattern, space.tenant, ...parts]);
        expect(node === "-" ? null : decodeURIComponent(node ?? "")).toBe(space.node);
      }),
    );
  });

  it("rejects text that is not well-formed Unicode", ({ expect }) => {
    expect(() => storeKey(SPACE, "\ud800")).toThrow(URIError);
  });
});

describe("a tenant's key", () => {
  it("is the suffix of its record's store key, with the same encoding", async ({ expect }) => {
    expect(tenantKey("a:b", "ü")).toBe("a%3Ab:%C3%BC");
    expect(stripTenant("a%3Ab:%C3%BC")).toBe("ü");
    await fc.assert(
      fc.property(component, component, (tenant, key) => {
        expect(storeKey({ ...SPACE, tenant }, key)).toBe(
          `main:leaderboard:-:${tenantKey(tenant, key)}`,
        );
      }),
    );
  });
});
