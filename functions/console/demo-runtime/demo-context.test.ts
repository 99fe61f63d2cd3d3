import { afterEach, beforeEach, it, vi } from "vitest";
import { openDemo } from "./demo-context.ts";

// The route is read when its module loads.
vi.hoisted(() => {
  vi.stubGlobal("location", { hash: "", search: "" });
  vi.stubGlobal("addEventListener", () => {});
});

beforeEach(() => void vi.stubGlobal("localStorage", { setItem() {}, removeItem() {} }));
afterEach(() => vi.unstubAllGlobals());

it("does not retry a write after the panel has closed and deleted its data", async ({ expect }) => {
  const sent: (string | undefined)[] = [];
  vi.stubGlobal("LOCAL_STACK", false);
  vi.stubGlobal("location", { origin: "http://console.test" });
  vi.stubGlobal("fetch", async (_url: string, { method }: RequestInit) => {
    sent.push(method);
    if (method === "PUT") throw new Error("no response");
    return new Response(null, { status: 204 });
  });
  const { context, close } = openDemo("key");
  const path = { key: "k" };
  context.addCleanup("DELETE /coordinator-ring/keys/{key}", { path });
  const write = context.kv.request("PUT /coordinator-ring/keys/{key}", { path, body: "1" });
  await expect.poll(() => sent).toEqual(["PUT"]);
  close();
  await expect(write).rejects.toBe(context.signal.reason);
  await expect.poll(() => sent).toEqual(["PUT", "DELETE"]);
});

it("preserves all digits of a number that a panel reads and sends back", async ({ expect }) => {
  const sent: unknown[] = [];
  vi.stubGlobal("LOCAL_STACK", false);
  vi.stubGlobal("location", { origin: "http://console.test" });
  vi.stubGlobal("fetch", async (_url: string, { body }: RequestInit) => {
    sent.push(body);
    const headers = { "Content-Type": "application/json", "Kv-Request-Id": "1" };
    return new Response('{"id":76561198012345679}', { headers });
  });
  const { kv } = openDemo("key").context;
  const path = { id: "ann" };
  const { data } = await kv.request("GET /cache-aside/items/{id}", { path });
  await kv.request("PUT /cache-aside/items/{id}", { path, body: data });
  expect(sent).toEqual([null, '{"id":76561198012345679}']);
});
