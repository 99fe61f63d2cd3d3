/**
 * @module
 * Runs the library's contract tests again, against the packed and installed package. In this file's project
 * (`vitest.config.ts`), every entry point resolves to the package, and so do the Worker and its Durable Objects.
 *
 * They share one file, because each further runtime would have to load the package again.
 */
import { env } from "cloudflare:workers";
import { it } from "vitest";
import { patterns } from "../index.ts";
import "./bad-options.worker.test.ts";
import "./computed-values.worker.test.ts";
import "./locks.worker.test.ts";
import "./patterns-of.worker.test.ts";
import "./surface.worker.test.ts";

it("calls the package rather than the sources", ({ expect }) => {
  const stack = expect.stringContaining("node_modules/edge-kv-patterns/dist/");
  expect(() => patterns(env, { tenant: "" })).toThrow(expect.objectContaining({ stack }));
});
