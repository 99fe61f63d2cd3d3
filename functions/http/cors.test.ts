import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { inOtherIsolate } from "../../shared/testing/other-isolate.ts";
import { createApp } from "../app.ts";
import { createDepsFor } from "../runtime/deps.ts";

const SHARED = join(import.meta.dirname, "../../shared");
const SOURCES = globSync(["client/**/*.ts", "kernel/retry-after.ts"], { cwd: SHARED })
  .filter((path) => !/test|api\.ts$/.test(path))
  .map((path) => readFileSync(join(SHARED, path), "utf8"));

function namesInClient(pattern: RegExp): string[] {
  return SOURCES.flatMap((source) => [...source.matchAll(pattern)].map(([, name = ""]) => name));
}

async function corsList(name: string, method: string): Promise<string[] | undefined> {
  const app = createApp(createDepsFor());
  const headers = { Origin: "https://app.example", "Access-Control-Request-Method": "PUT" };
  const env = inOtherIsolate({ CORS_ORIGINS: "*" });
  const response = await app.request("/sharding-replica/keys/a", { method, headers }, env, {
    waitUntil() {},
  } as never);
  return response.headers.get(name)?.split(", ");
}

it("exposes every header that the client reads", async () => {
  // `Content-Type` is always readable, and only a server other than the service redirects.
  const read = namesInClient(/headers\.(?:get|has)\("([\w-]+)"/g).filter(
    (name) => name !== "Content-Type" && name !== "Location",
  );
  expect(read).toContain("Kv-Expires-In-Ms");
  const exposed = await corsList("Access-Control-Expose-Headers", "PUT");
  expect(read.filter((name) => !exposed?.includes(name))).toEqual([]);
});

it("allows every header that the client sends", async () => {
  const sent = namesInClient(/"((?:Kv|If|Idempotency)-[\w-]+)":/g);
  expect(sent).toContain("Kv-Sent-At");
  const allowed = await corsList("Access-Control-Allow-Headers", "OPTIONS");
  expect(sent.filter((name) => !allowed?.includes(name))).toEqual([]);
});
