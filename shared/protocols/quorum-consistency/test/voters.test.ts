import { it } from "vitest";
import type { RedisPort } from "../../../redis/port.ts";
import { createVoterFactory } from "../redis/redis-node.ts";

it("only the first three voters are used", ({ expect }) => {
  const nodes = ["d", "spare", "b", "c", "a"].map(
    (id) => ({ id, role: id === "spare" ? "spare" : "voter", database: id }) as const,
  );
  const voters = createVoterFactory("i", nodes)(() => ({}) as RedisPort);
  expect(voters.map(({ id }) => id)).toEqual(["d", "b", "c"]);
});
