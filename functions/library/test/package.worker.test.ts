/**
 * @module
 * Runs the library's contract tests again, against the packed and installed package. In this file's project
 * (`vitest.config.ts`), every entry point resolves to the package, and so do the Worker and its Durable Objects.
 *
 * They share one file, because each further runtime would have to load the package again.
 */
import { reset } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, describe, it, vi } from "vitest";
import { patterns } from "../index.ts";
import "./bad-options.worker.test.ts";
import "./computed-values.worker.test.ts";
import "./counters.worker.test.ts";
import "./locks.worker.test.ts";
import "./patterns-of.worker.test.ts";
import "./surface.worker.test.ts";

it("calls the package rather than the sources", ({ expect }) => {
  const stack = expect.stringContaining("node_modules/edge-kv-patterns/dist/");
  expect(() => patterns(env, { tenant: "" })).toThrow(expect.objectContaining({ stack }));
});

// The recipe in docs/testing.md. It comes last, because `reset` empties every Durable Object of the runtime.
describe("a one-time code", () => {
  afterEach(async () => {
    vi.useRealTimers();
    await reset();
  });

  it.for([3_600_000, 300_000])("expires after %i ms", async (ttlMs, { expect }) => {
    const codes = patterns(env).store("codes");
    await codes.set("ann", "4711", { ttlMs });
    expect(await codes.get("ann")).toBe("4711");

    vi.setSystemTime(Date.now() + ttlMs + 1_000);
    expect(await codes.get("ann")).toBeNull();
  });
});
