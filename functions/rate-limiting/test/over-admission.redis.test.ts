import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, inject, it, onTestFinished, vi } from "vitest";
import { directRedis } from "../../../local/testing/stores/direct-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { overAdmissionTable } from "./over-admission.ts";

afterEach(() => {
  vi.useRealTimers();
});

describe("the README's table of the algorithms", () => {
  it("matches a fresh measurement", { timeout: 180_000 }, async ({ expect }) => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const redis = directRedis(inject("redis").port);
    onTestFinished(() => redis.close());
    const measured = await overAdmissionTable({
      database: inject("redis"),
      redis,
      random: seededRandom(7),
      setNow: (nowMs) => vi.setSystemTime(nowMs),
    });
    const readme = await readFile(join(import.meta.dirname, "../README.md"), "utf8");
    expect(readme).toContain(measured);
  });
});
