import { describe, it } from "vitest";
import type { Service } from "../../call/call.ts";
import type { ReplicaOptions } from "./methods.ts";
import { shardingReplicaApi } from "./replicated-keys.ts";

/** Which copy `get`, `getMany` and `list` request. Without `read`, the service would use a replica. */
async function copiesRead(options?: ReplicaOptions) {
  const copies: unknown[] = [];
  const service: Service = {
    url: "http://x",
    key: "key",
    deadlineMs: 10_000,
    clock: () => 0,
    random: () => 0,
    async fetch(url, { body }) {
      copies.push(new URL(url).searchParams.get("read") ?? JSON.parse(String(body ?? "{}")).read);
      return Response.json({ code: "forbidden", status: 403, retryable: false }, { status: 403 });
    },
  };
  const { shards } = shardingReplicaApi(service);
  await Promise.allSettled([
    shards.get("a", options),
    shards.getMany(["a", "b"], options),
    shards.list(options),
  ]);
  return copies;
}

describe("`shards`", () => {
  it("reads from the primary unless `read` says otherwise", async ({ expect }) => {
    expect(await copiesRead()).toEqual(Array(3).fill("primary"));
    expect(await copiesRead({ read: "any" })).toEqual(Array(3).fill("any"));
  });
});
