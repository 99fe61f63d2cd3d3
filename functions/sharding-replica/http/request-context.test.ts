import { describe, it } from "vitest";
import { readStores } from "../../../shared/config/redis-stores.ts";
import type { Deps } from "../../runtime/deps.ts";
import { RequestContext } from "./request-context.ts";

const MAIN = { UPSTASH_REDIS_REST_URL: "http://redis", UPSTASH_REDIS_REST_TOKEN: "token" };
const SHARD = { id: "a", primary: { url: "http://a", token: "token" }, replicas: [] };

function directoryOf(env: Readonly<Record<string, string>>) {
  const deps = { config: readStores(env), attempts: {}, isolate: {} };
  return new RequestContext(deps as unknown as Deps, "tenant").directory;
}

describe("the databases of the shards", () => {
  it("names the setting that is missing or wrong", ({ expect }) => {
    expect(() => directoryOf({})).toThrow("UPSTASH_REDIS_REST_URL is not set.");
    expect(() => directoryOf({ ...MAIN, REDIS_SHARDS: "{" })).toThrow("REDIS_SHARDS is not valid");
  });

  it("are the main database only when REDIS_SHARDS is not set", ({ expect }) => {
    expect(directoryOf({ INSTANCE: "i", ...MAIN }).instance).toBe("i");
    expect(directoryOf({ INSTANCE: "i", REDIS_SHARDS: JSON.stringify([SHARD]) }).instance).toBe(
      "i",
    );
  });
});
