import { describe, expect, it, vi } from "vitest";
import { buildClient } from "./client.ts";
import type { Fetch } from "./platform/abortable.ts";

const ADDRESS = { url: "http://127.0.0.1:1", key: "key" };

describe("the option tenant", () => {
  async function headerOf(options: object) {
    const fetch = vi.fn<Fetch>(async () => Response.json({}));
    await buildClient({ ...ADDRESS, fetch, ...options }).request("GET /leaderboard/boards");
    return new Headers(fetch.mock.lastCall?.[1].headers).get("Kv-Tenant");
  }

  it("is sent only if it is set", async () => {
    expect([await headerOf({ tenant: "main" }), await headerOf({})]).toEqual(["main", null]);
  });

  it.for([undefined, null, "", "no name", "app!", 7, () => "north"])("must not be %s", (tenant) => {
    expect(() => buildClient({ ...ADDRESS, tenant: tenant as never })).toThrow("tenant must be");
  });

  it("reaches the heartbeat thread", () => {
    const createThread = vi.fn();
    buildClient({ ...ADDRESS, tenant: "north" }, createThread);
    expect(createThread).toHaveBeenCalledWith({ ...ADDRESS, tenant: "north" });
  });
});
