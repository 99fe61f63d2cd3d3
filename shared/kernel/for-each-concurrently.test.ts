import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { forEachConcurrently } from "./for-each-concurrently.ts";

it("keeps to its limit, starts nothing after a failure, and throws once the running work has ended", async () => {
  const started: { resolve(): void; reject(reason: string): void }[] = [];
  const work = () => new Promise<void>((resolve, reject) => started.push({ resolve, reject }));
  const outcome = forEachConcurrently("abcd", 2, work).catch((error) => error);
  expect(started).toHaveLength(2);

  started[0]?.resolve();
  await nextTurn();
  started[1]?.reject("failed");
  expect(await Promise.race([outcome, nextTurn("running")])).toBe("running");

  started[2]?.resolve();
  expect(await outcome).toBe("failed");
  expect(started).toHaveLength(3);
});
