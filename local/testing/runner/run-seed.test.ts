import { it } from "vitest";
import { runSeed } from "./run-seed.ts";

it("captures stack traces only when it replays a seed that threw", async ({ expect }) => {
  expect(await runSeed(async () => new Error("lost").stack)).not.toContain("run-seed.test.ts");
  expect(new Error("later").stack).toContain("run-seed.test.ts");
  await expect(runSeed(() => Promise.reject(new Error("broken")))).rejects.toMatchObject({
    stack: expect.stringContaining("run-seed.test.ts"),
  });
});
