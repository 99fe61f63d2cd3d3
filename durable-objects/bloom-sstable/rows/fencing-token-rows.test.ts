import { it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { TestStore } from "../test/store.ts";

const under = (number: number) => ({
  condition: { kind: "none", fence: { lock: "jobs/a", number } } as const,
});

it("fencing tokens are checked in write order, and retained for a day after a delete", async ({
  expect,
}) => {
  let nowMs = 1_000_000;
  const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
  const write = (text: string | null, number: number) =>
    store.write({ key: "a", text, ...under(number) });
  const kinds = (await Promise.all([write("1", 7), write("2", 9), write("3", 8)])).map(
    ({ kind }) => kind,
  );
  expect(kinds).toEqual(["written", "written", "stale_fence"]);
  expect(await store.get("a")).toBe("2");
  await store.put("a", null);
  nowMs += 23 * 60 * 60_000;
  await store.put("b", "1");
  expect(await write("3", 8)).toEqual({ kind: "stale_fence", highest: 9 });
  nowMs += 2 * 60 * 60_000;
  await store.put("b", "1");
  expect((await write("3", 8)).kind).toBe("written");
  nowMs += 60 * 60_000;
  await store.put("b", "1");
  expect(await write("4", 7)).toEqual({ kind: "stale_fence", highest: 8 });
  await store.put("a", null);
  await store.put("a", "5");
  nowMs += 60 * 60_000;
  await store.put("b", "1");
  expect(await write("6", 7)).toEqual({ kind: "stale_fence", highest: 8 });
});
