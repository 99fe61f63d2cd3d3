import { beforeEach, describe, it } from "vitest";
import { stoppedTime } from "../../../../local/testing/faults/stopped-time.ts";
import { startTestRedis } from "../../../../local/testing/stores/stores.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import { createCalls } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const { redis } = useTestStores("redis");
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;

beforeEach(() => {
  fixture = createFixture(redis, stoppedTime());
  calls = createCalls(fixture);
});

const WRITES = { target: "main", command: "EVALSHA" };

/** The fault and the outcome that a failed call reports. */
async function failureOf(call: Promise<unknown>) {
  const error = await call.then(
    () => null,
    (reason: unknown) => reason,
  );
  return error instanceof UpstreamError ? { fault: error.fault, outcome: error.outcome } : error;
}

describe("a sign-in whose responses are all lost", () => {
  it("creates one session if its caller retries it", async ({ expect }) => {
    const options = { userId: "twice", idempotencyKey: "k" };
    redis.faults.add({ ...WRITES, kind: "drop-response" });
    expect(await failureOf(calls.create(options))).toMatchObject({
      outcome: "unknown",
    });
    redis.faults.clear();
    const { signIn, list, isValid } = createCalls(fixture.newIsolate());
    const cookie = await signIn(options);
    expect(await signIn(options)).toBe(cookie);
    expect(await isValid(cookie)).toBe(true);
    expect(await list(cookie)).toMatchObject({ devices: [{ isCurrent: true }] });
  });
});

describe("a store that has died", () => {
  it("is reported as unavailable, and not as a session that has ended", async ({
    expect,
    onTestFinished,
  }) => {
    const own = await startTestRedis();
    onTestFinished(() => own.stop());
    const { signIn, read, set, rotate, list, end } = createCalls(createFixture(own));
    const cookie = await signIn();
    await own.server.kill();
    const startedAtMs = Date.now();
    const deadlineMs = 500;
    const failures = await Promise.all([
      failureOf(read(cookie, { deadlineMs })),
      failureOf(list(cookie)),
      failureOf(set(cookie, { a: 1 }, { deadlineMs })),
      failureOf(rotate(cookie, "periodic", { deadlineMs })),
      failureOf(end(cookie, undefined, { deadlineMs })),
    ]);
    for (const failure of failures) expect(failure).toMatchObject({ fault: expect.any(String) });
    expect(Date.now() - startedAtMs).toBeLessThan(12_000);
  });
});
