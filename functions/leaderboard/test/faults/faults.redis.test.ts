import { beforeEach, describe, it } from "vitest";
import { ignoreStalls } from "../../../../local/testing/faults/ignore-stalls.ts";
import { startRedisServer } from "../../../../local/testing/stores/redis-server.ts";
import { startTestRedis } from "../../../../local/testing/stores/stores.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import { readTop } from "../../read-ranking.ts";
import { ALL_TIME, createCalls } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const { redis } = useTestStores("redis");
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

async function warmBoard(): Promise<string> {
  const board = await calls.newBoard({ mode: "increment", tie: "earliest", windows: ["daily"] });
  await calls.submit(board, [["ann", 10]]);
  return board;
}

/** The fault and outcome that a failed call reports, or null if it succeeds. */
async function failureOf(call: Promise<unknown>) {
  const error = await call.then(
    () => null,
    (reason: unknown) => reason,
  );
  return error instanceof UpstreamError ? { fault: error.fault, outcome: error.outcome } : error;
}

describe("a submit", () => {
  it("has an unknown outcome in a cold isolate too, whose first request is the write", async ({
    expect,
  }) => {
    ignoreStalls();
    const board = await warmBoard();
    redis.faults.add({ target: "main", kind: "refuse" });
    const cold = createCalls(fixture.newIsolate());
    const failure = await failureOf(cold.submit(board, [["ann", 5]], { deadlineMs: 400 }));
    expect(failure).toMatchObject({ outcome: "unknown" });
  });
});

describe("a store that dies", () => {
  it("is reported as unavailable within the deadline, and works again after a restart", async ({
    expect,
    onTestFinished,
  }) => {
    ignoreStalls();
    const own = await startTestRedis();
    onTestFinished(() => own.stop());
    const mortal = createFixture(own);
    const { newBoard, submit } = createCalls(mortal);
    const board = await newBoard();
    await submit(board, [["ann", 5]]);
    await own.server.kill();
    const startedAtMs = Date.now();
    const context = mortal.request({ deadlineMs: 500 });
    const read = failureOf(readTop(context, board, ALL_TIME, { limit: 1, cursor: null }));
    const write = failureOf(submit(board, [["ann", 6]], { deadlineMs: 500 }));
    expect(await read).toMatchObject({ fault: expect.any(String) });
    expect(await write).toMatchObject({
      outcome: expect.stringMatching(/^(unknown|not_applied)$/),
    });
    expect(Date.now() - startedAtMs).toBeLessThan(2_500);
    const again = await startRedisServer({ port: own.port });
    onTestFinished(() => again.stop());
    const fresh = createCalls(mortal.newIsolate());
    const empty = await fresh.newBoard();
    expect((await fresh.submit(empty, [["ann", 7]])).kind).toBe("done");
  });
});
