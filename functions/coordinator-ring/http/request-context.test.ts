import { describe, it } from "vitest";
import { readConfig } from "../../../shared/config/config.ts";
import type { Call } from "../../http/endpoint.ts";
import { createRingClient } from "./request-context.ts";

describe("a deployment without Redis", () => {
  it("reports the missing configuration, not that the leader is down", ({ expect }) => {
    const deps = { config: readConfig({}), clock: () => 0, attempts: {} };
    const call = { deps, spec: {}, bodySizeBytes: 0 } as unknown as Call;
    expect(() => createRingClient(call)).toThrow("UPSTASH_REDIS_REST_URL is not set");
  });
});

describe("a node that was taken out of REDIS_NODES before it left the ring", () => {
  it("counts as unresponsive, so the other nodes serve its keys", async ({ expect }) => {
    const named = ["a", "b", "c"].map((id) => ({
      id,
      url: `http://${id}`,
      token: "t",
      role: "voter",
    }));
    const config = readConfig({ REDIS_NODES: JSON.stringify(named) });
    const deps = { config, clock: () => 0, attempts: {} };
    const { nodes } = createRingClient({ deps, spec: {}, bodySizeBytes: 0 } as unknown as Call);
    const request = { partition: 0, epoch: 1, keys: [], withValues: true };
    const answer = (async () => await nodes.read("gone", request))();
    await expect(answer).rejects.toMatchObject({ fault: "unreachable", outcome: "not_applied" });
  });
});
