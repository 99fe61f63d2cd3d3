/** Runs in Node.js, where the test Worker's exports cannot stand in for the classes that an app lacks. */
import { describe, inject, it } from "vitest";
import { monitoring } from "../index.ts";
import type { Readiness } from "../readiness.ts";

async function readinessOf(env: object) {
  const response = await monitoring().request("/health/ready", {}, env);
  const { dependencies, configuration, notPromised } = (await response.json()) as Readiness;
  return { dependencies: dependencies.map(({ name }) => name), configuration, notPromised };
}

describe("/health/ready in an app", () => {
  it("asks only for the hub", async ({ expect }) => {
    const { url, token } = inject("redis");
    const nothing = { configuration: [], notPromised: [] };
    expect(await readinessOf({ INSTANCE: "app" })).toEqual({
      ...nothing,
      dependencies: ["metrics-hub"],
    });
    expect(
      await readinessOf({ UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token }),
    ).toEqual({ ...nothing, dependencies: ["redis", "metrics-hub"] });
  });

  it("names settings that are malformed or incomplete", async ({ expect }) => {
    const { configuration } = await readinessOf({
      UPSTASH_REDIS_REST_TOKEN: "a",
      DATABASE_URL: "b",
    });
    expect(configuration.join()).toMatch(
      /^UPSTASH_REDIS_REST_URL is not set.*DATABASE_URL is malformed/,
    );
  });
});
