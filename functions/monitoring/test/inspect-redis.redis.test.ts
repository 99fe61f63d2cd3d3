import { it, onTestFinished, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createTestService } from "../../http/test/app-fixture.ts";
import type { Readiness } from "../readiness.ts";

const { redis } = useTestStores("redis");

it("the health check does not repeat its INFO for a shard on Upstash", async ({ expect }) => {
  const realFetch = fetch;
  let infos = 0;
  const spy = vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    const response = await realFetch(url, init);
    if (!String(init?.body).includes('"INFO"')) return response;
    infos += 1;
    return new Response((await response.text()).replace("redis_git_sha1:", "upstash_version:"));
  });
  onTestFinished(() => spy.mockRestore());
  const shard = { id: "eu", primary: { url: redis.url, token: redis.token }, replicas: [] };
  const bindings = { REDIS_SHARDS: JSON.stringify([shard]) };
  const service = createTestService({ env: {} as Env, bindings, key: "" });
  const check = async () => ((await service.call("/health/ready")).json() as Readiness).checkedAt;
  const firstAt = await check();
  await expect.poll(check, { timeout: 30_000 }).toBeGreaterThan(firstAt);
  expect(infos).toBe(1);
});
