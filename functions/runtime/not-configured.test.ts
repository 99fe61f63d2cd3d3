import { it, vi } from "vitest";
import { NotConfigured, notBoundMessage } from "./not-configured.ts";

it("says how to set a secret with Wrangler and with cf", ({ expect }) => {
  const sentence = "API_KEYS is not set.";
  const { detail } = new NotConfigured({ kind: "unset", name: "API_KEYS", sentence }).problem;
  expect(detail).toMatch(/npx wrangler secret put API_KEYS.*add --env/);
  expect(detail).toMatch(/bindings\.secret\(\).*npx cf workers secrets update API_KEYS --worker/);
});

it("says how to declare a class with Wrangler and with cf", ({ expect, onTestFinished }) => {
  // The message recognizes a Worker by this global.
  vi.stubGlobal("WebSocketPair", class {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const message = notBoundMessage("LOCK_SERVER");
  expect(message).toContain('"LockServer": { "type": "durable-object", "storage": "sqlite" }');
  expect(message).toContain("[exports.LockServer]");
  expect(message).toContain('LockServer: exports.durableObject({ storage: "sqlite" })');
});
