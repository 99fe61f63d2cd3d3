import { inject, it } from "vitest";
import { directRedis } from "./direct-stores.ts";

it("rejects in-flight commands on close like a real port, so that background work can end", async ({
  expect,
}) => {
  const redis = directRedis(inject("redis").port);
  await redis.command(["PING"]);
  const underWay = redis.command(["BLPOP", `never-filled-${crypto.randomUUID()}`, 5]);
  redis.close();
  await expect(underWay).rejects.toMatchObject({ name: "UpstreamError", fault: "unreachable" });
});
