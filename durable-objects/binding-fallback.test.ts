import { expect, it, onTestFinished, vi } from "vitest";
import { resetIsolate } from "../local/testing/reset-isolate.ts";

it("loads in an app's tests, whose mock of cloudflare:workers has no tracing", async () => {
  resetIsolate();
  vi.doMock("cloudflare:workers", () => ({ waitUntil() {} }));
  onTestFinished(() => {
    vi.doUnmock("cloudflare:workers");
    resetIsolate();
  });
  const { registerExportedClass } = await import("./binding-fallback.ts");
  expect(() => registerExportedClass("LockServer")).not.toThrow();
});
