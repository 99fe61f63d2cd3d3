import { afterEach, beforeEach, expect, it } from "vitest";
import { declaredGroups, declaredPartitions } from "../../../shared/config/consumer-groups.ts";
import { declaredConsumers, latestHandler, registerConsumers } from "./registry.ts";

const handle = () => {};

// Test files share these maps.
function clearRegistry() {
  declaredGroups.clear();
  declaredPartitions.clear();
  declaredConsumers.clear();
}
beforeEach(clearRegistry);
afterEach(clearRegistry);

it("merges the groups and settings of all arguments and calls", () => {
  registerConsumers([{ t: { a: handle } }, { t: { retentionMs: 5, b: handle } }], true);
  registerConsumers([{ t: { retentionMs: 5, partitions: 2, c: handle } }], true);
  expect(declaredGroups.get("t")).toEqual(["a", "b", "c"]);
  for (const { topicOptions } of declaredConsumers.get("t") ?? [])
    expect(topicOptions).toMatchObject({ retentionMs: 5, partitions: 2 });
});

it("rejects a group that is declared twice, and a setting with two values", () => {
  const first = { t: { retentionMs: 5, a: handle } };
  expect(() => registerConsumers([first, first], false)).toThrow("t.a is declared twice");
  registerConsumers([first], true);
  expect(() => registerConsumers([first], true)).toThrow("t.a is declared twice");
  expect(() => registerConsumers([{ t: { retentionMs: 6, b: handle } }], true)).toThrow(
    "two values for retentionMs",
  );
});

it("lets a hot reload replace a group and a setting, and keeps the groups of other files", () => {
  const edited = () => {};
  registerConsumers([{ t: { retentionMs: 5, a: handle, b: handle } }], false);
  registerConsumers([{ t: { retentionMs: 6, a: edited } }], false);
  expect(latestHandler({ topic: "t", group: "a" })).toMatchObject({ handle: edited });
  expect(latestHandler({ topic: "t", group: "b" })?.topicOptions.retentionMs).toBe(6);
});
