import { it } from "vitest";
import { useTestStores } from "../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../shared/kernel/deadline.ts";
import { STORE_CALLS_IN_FLIGHT_MAX } from "../shared/kernel/store-calls/store-traffic.ts";
import { objectStores } from "./redis-stores.ts";

const { redis } = useTestStores("redis");

it("leaves connections free for other databases while one database hangs, and closes them all", async ({
  expect,
}) => {
  const { url, token } = redis;
  const REDIS_NODES = ["hanging", "healthy"].map((id) => ({ id, role: "voter", url, token }));
  const { redisNamed } = objectStores({ REDIS_NODES }, Date.now);
  const port = (id: string) => redisNamed(`node/${id}`, deadlineAfter(Date.now, 3_000));
  redis.faults.add({ target: "main", command: "INFO", kind: "hang" });

  let ended = 0;
  // `INFO` is never batched, so each command opens a request.
  const hanging = Array.from({ length: 2 * STORE_CALLS_IN_FLIGHT_MAX }, () =>
    port("hanging")
      .command(["INFO"], { timeoutMs: 3_000 })
      .catch(() => (ended += 1)),
  );
  await expect.poll(() => redis.faults.hanging("main"), { timeout: 10_000 }).toBe(4);
  expect([await port("healthy").command(["PING"]), ended]).toEqual(["PONG", 0]);

  await Promise.all(hanging);
  await expect.poll(() => redis.faults.hanging("main"), { timeout: 10_000 }).toBe(0);
});
