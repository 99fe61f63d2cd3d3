import { describe, expectTypeOf, it } from "vitest";
import type { TestHarness } from "wrangler";
import type { TestApp, TestUser } from "./index.ts";

describe("the type of a test's fetch", () => {
  it("gives Wrangler's options to a helper that derives its own from it", () => {
    type WranglerInit = Parameters<TestHarness["fetch"]>[1];
    expectTypeOf<Parameters<TestUser["fetch"]>[1]>().toEqualTypeOf<WranglerInit>();
    expectTypeOf<Parameters<TestApp["fetch"]>[1]>().toEqualTypeOf<WranglerInit>();
  });

  it("also takes the global options", () => {
    const send = (user: TestUser, app: TestApp, init: RequestInit) => [
      user.fetch("/", init),
      app.fetch("/", init),
    ];
    expectTypeOf(send).returns.items.toEqualTypeOf<ReturnType<TestHarness["fetch"]>>();
  });
});
