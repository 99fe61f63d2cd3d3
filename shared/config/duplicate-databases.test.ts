import { describe, it } from "vitest";
import { duplicateDatabaseWarnings } from "./databases.ts";
import { readStores } from "./redis-stores.ts";

const at = (host: string, token = "t0ken") => ({ url: `https://${host}`, token });
const node = (id: string, database: object) => ({ id, role: "voter", ...database });

function warnings(nodes: readonly object[], shards: readonly object[]): string[] {
  const env = { REDIS_NODES: JSON.stringify(nodes), REDIS_SHARDS: JSON.stringify(shards) };
  return duplicateDatabaseWarnings(readStores(env)).map((text) => text.split(". ")[0] ?? "");
}

describe("a database that is listed twice", () => {
  it("is detected regardless of URL spelling and token", ({ expect }) => {
    const nodes = [
      node("a", at("one.io")),
      node("b", at("two.io")),
      node("c", at("ONE.io:443/", "other")),
    ];
    const shards = [
      { id: "s", primary: at("three.io"), replicas: [{ id: "r", ...at("three.io") }] },
      { id: "t", primary: at("four.io"), replicas: [] },
      { id: "u", primary: at("four.io"), replicas: [] },
    ];
    expect(warnings(nodes, shards)).toEqual([
      "REDIS_NODES lists the same database for a and c",
      "REDIS_SHARDS lists the same database for s and r of s",
      "REDIS_SHARDS lists the same database for t and u",
    ]);
  });

  it("is not reported for another port or path, or for a node that is also a shard", ({
    expect,
  }) => {
    const nodes = [
      node("a", at("one.io")),
      node("b", at("one.io:8443")),
      node("c", at("one.io/c")),
    ];
    expect(warnings(nodes, [{ id: "s", primary: at("one.io"), replicas: [] }])).toEqual([]);
  });
});
