import { describe, it } from "vitest";
import { useDirectRedis, useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { createOperation } from "../../../../shared/kernel/idempotency.ts";
import { type BoardDefinition, encodeDefinition, TIES } from "../../board-config.ts";
import { createBoard, resetBoard } from "../../board-lifecycle.ts";
import { readBoard } from "../../context.ts";
import { removeMember, setMetadata } from "../../members.ts";
import { readRange } from "../../read-ranking.ts";
import { runCreateBoard } from "../../redis/board-scripts.ts";
import { fingerprint, sendSubmit } from "../../redis/submit-script.ts";
import { describeChange } from "../../submit-scores.ts";
import { toDay } from "../../time-windows.ts";
import { ALL_TIME, createCalls, windowed } from "../calls.ts";
import { createFixture, definitionOf } from "../fixture.ts";
import { storedKeys } from "../stored-keys.ts";
import { type Limit, withLimit } from "./full-store.ts";

const QUOTA = "ERR DB capacity quota exceeded";
const RECORD = "ERR max single record size exceeded";

/** A dedicated server, because these tests repeatedly scan all keys. */
const { redis } = useTestStores("redis");
const bare = useDirectRedis(redis);

/** A board with ann and bob in an otherwise empty deployment, and a submit that is never retried. */
async function createFullFixture(definition: Partial<BoardDefinition>) {
  let limit: Limit | null = null;
  const fixture = createFixture(redis, { wrap: (port) => withLimit(port, () => limit) });
  // Calls that do not hit the limit can bypass HTTP.
  const beside = createFixture(bare, { instance: fixture.instance });
  const calls = createCalls(beside);
  const name = await calls.newBoard({ mode: "increment", windows: ["daily"], ...definition });
  await calls.submit(name, [["ann", 5]], { metadata: '"old"' });
  await calls.submit(name, [["bob", 5]]);
  const submissions = [
    { member: "ann", score: 1, metadata: '"the new one"' },
    { member: "cid", score: 9, metadata: null },
    { member: "ann", score: 1, metadata: null },
  ];
  return {
    fixture,
    name,
    setLimit(next: Limit | null) {
      limit = next;
    },
    async send() {
      const { redis: store, attempts, newId } = fixture.request();
      const board = await readBoard(beside.request(), name, {});
      if (board === null) throw new Error("there is a board");
      const caller = { idempotencyKey: "k", scope: "scores/batch" };
      const nowMs = attempts.clock();
      return await sendSubmit(store, fixture.keys(name), {
        ...describeChange(board, toDay(nowMs)),
        submissions,
        operation: createOperation(newId(), caller, () => fingerprint(submissions)),
        expiresAtMs: nowMs + 60_000,
        timeoutMs: 5_000,
      });
    },
    /** Everything that can be read, and which keys have a TTL. */
    async shown() {
      const pages = await Promise.all(
        [ALL_TIME, windowed("daily")].map((choice) =>
          readRange(beside.request(), name, choice, { from: 1, to: 9 }),
        ),
      );
      const keys = [...(await storedKeys(beside))].filter(([key]) => !key.includes(":operation:"));
      return { pages, keys: keys.map(([key, ttlMs]) => `${key} ${ttlMs > 0}`).sort() };
    },
  };
}

describe("a submit to a store that fills up", () => {
  it("applies everything or nothing, wherever it stops, and counts once when sent again", async ({
    expect,
  }) => {
    for (const tie of TIES) {
      const rankMode = tie === "latest" ? "dense" : "ordinal";
      const outcomes = new Set<string>();
      for (let bytesLeft = 0; !outcomes.has("done"); bytesLeft += 12) {
        const { setLimit, send, shown } = await createFullFixture({ tie, rankMode });
        const before = await shown();
        setLimit({ bytesLeft, key: null, error: QUOTA });
        const seen = await send().catch((error: unknown) => error);
        const isDone = !(seen instanceof Error);
        outcomes.add(isDone ? "done" : "refused");
        setLimit(null);
        if (!isDone) {
          expect(seen, `${tie} ${bytesLeft}`).toMatchObject({
            storeCode: "OOM",
            outcome: "not_applied",
          });
          expect(await shown(), `${tie} ${bytesLeft}`).toEqual(before);
        }
        expect(await send()).toMatchObject({ kind: "done", isReplay: isDone });
        const [page] = (await shown()).pages;
        expect(page).toMatchObject({
          entries: [
            { member: "cid", score: 9 },
            { member: "ann", score: 7, metadata: '"the new one"' },
            { member: "bob", score: 5 },
          ],
        });
      }
      expect(outcomes).toEqual(new Set(["refused", "done"]));
    }
  });

  it("has each member once, even if the store rejects restoring the old entries", async ({
    expect,
  }) => {
    for (const tie of TIES) {
      for (let writes = 0; writes <= 12; writes += 1) {
        const { setLimit, send, shown, fixture, name } = await createFullFixture({ tie });
        setLimit({ writes, error: QUOTA });
        await send().catch(() => undefined);
        setLimit(null);
        await createCalls(fixture).submit(name, [
          ["ann", 1],
          ["cid", 1],
        ]);
        for (const page of (await shown()).pages) {
          const members = "entries" in page ? page.entries.map(({ member }) => member).sort() : [];
          expect(members, `${tie} ${writes}`).toEqual(["ann", "bob", "cid"]);
        }
      }
    }
  });

  it("reports which record is full, and changes nothing", async ({ expect }) => {
    for (const [key, kind] of [
      [3, "metadata_full"],
      [4, "board_full"],
      [6, "board_full"],
    ] as const) {
      const { setLimit, send, shown } = await createFullFixture({ tie: "earliest" });
      const before = await shown();
      setLimit({ bytesLeft: 0, key, error: RECORD });
      expect(await send()).toEqual({ kind, isReplay: false });
      expect(await shown()).toEqual(before);
      setLimit(null);
      expect(await send()).toEqual({ kind, isReplay: true });
    }
  });
});

describe("a full store", () => {
  const nothingLeft = { bytesLeft: 0, key: null, error: QUOTA };

  it("still removes members and entries, and reports how many", async ({ expect }) => {
    const { fixture, name, setLimit } = await createFullFixture({ tie: "latest" });
    setLimit(nothingLeft);
    expect(await removeMember(fixture.request(), name, "bob")).toEqual({ kind: "removed" });
    expect(await resetBoard(fixture.request(), name)).toEqual({ kind: "cleared", removed: 1 });
  });

  it("keeps the old metadata of a member if it has no room for the new one", async ({ expect }) => {
    const { fixture, name, setLimit, shown } = await createFullFixture({ tie: "latest" });
    const before = await shown();
    const change = { member: "ann", metadata: '"a longer one"' };
    // Enough room for the result, but not for the metadata as well.
    setLimit({ ...nothingLeft, bytesLeft: 10 });
    const refused = setMetadata(fixture.request(), name, change);
    await expect(refused).rejects.toMatchObject({ storeCode: "OOM", outcome: "not_applied" });
    setLimit({ bytesLeft: 0, key: 3, error: RECORD });
    expect(await setMetadata(fixture.request(), name, change)).toEqual({ kind: "metadata_full" });
    expect(await shown()).toEqual(before);
    setLimit(null);
    expect(await setMetadata(fixture.request(), name, change)).toEqual({ kind: "replaced" });
  });

  it("does not report a board as created if it could not be stored", async ({ expect }) => {
    const { fixture, setLimit } = await createFullFixture({});
    const keys = fixture.keys("second");
    // Enough room for the result, but not for the board as well.
    setLimit({ ...nothingLeft, bytesLeft: 120 });
    const expiresAtMs = Date.now() + 60_000;
    const sent = runCreateBoard(
      fixture.inspect(),
      [keys.operation("worker-1"), keys.board, keys.metadata],
      [encodeDefinition(definitionOf()), "r", expiresAtMs, expiresAtMs],
      { timeoutMs: 5_000 },
    );
    await expect(sent).rejects.toMatchObject({ storeCode: "OOM", outcome: "not_applied" });
    setLimit(null);
    expect(await readBoard(fixture.request(), "second", {})).toBeNull();
    expect((await createBoard(fixture.request(), "second", definitionOf())).kind).toBe("created");
  });
});
