import { describe, it } from "vitest";
import { redisDatabases, storeNodes, storeShards } from "./databases.ts";
import { readStores } from "./redis-stores.ts";

const DATABASE = { url: "https://eu1.upstash.io", token: "t0ken" };
const MAIN = {
  UPSTASH_REDIS_REST_URL: DATABASE.url,
  UPSTASH_REDIS_REST_TOKEN: DATABASE.token,
};
const SPREAD = {
  ...MAIN,
  REDIS_NODES: JSON.stringify([{ id: "a", role: "voter", ...DATABASE }]),
  REDIS_SHARDS: JSON.stringify([
    { id: "s", primary: DATABASE, replicas: [{ id: "r", ...DATABASE }] },
  ]),
};

describe("nodes and shards of a deployment", () => {
  it("are in the deployment's configured databases", ({ expect }) => {
    for (const bindings of [MAIN, SPREAD]) {
      const stores = readStores(bindings);
      const names = redisDatabases(stores).map(({ name }) => name);
      const used = [
        ...(storeNodes(stores) ?? []).map(({ database }) => database),
        ...(storeShards(stores) ?? []).flatMap(({ primary, replicas }) => [
          primary,
          ...replicas.map(({ database }) => database),
        ]),
      ];
      expect(used.length).toBeGreaterThan(0);
      expect(names).toEqual(expect.arrayContaining(used));
    }
  });

  it("are logical, in the main database, if none are configured", ({ expect }) => {
    const stores = readStores(MAIN);
    expect(storeNodes(stores)?.map(({ role }) => role)).toEqual([
      "voter",
      "voter",
      "voter",
      "spare",
    ]);
    expect(storeShards(stores)?.every(({ replicas }) => replicas.length === 0)).toBe(true);
  });

  it("are null while their binding is malformed", ({ expect }) => {
    const stores = readStores({ ...MAIN, REDIS_NODES: "[", REDIS_SHARDS: "{}" });
    expect([storeNodes(stores), storeShards(stores)]).toEqual([null, null]);
  });
});
