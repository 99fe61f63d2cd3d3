import { describe, it } from "vitest";
import type { TypedCall } from "../../../shared/client/index.ts";
import { createRequestLog, truncateInput } from "./request-log.ts";

const STATS = "GET /bloom-sstable/stores/{store}/stats";
const LIST = "GET /bloom-sstable/stores/{store}/keys";
const path = { store: "s" };

describe("the request log", () => {
  it("retains a rare request among frequent ones", async ({ expect }) => {
    const answer = async () => ({ data: {} });
    const { request, sent } = createRequestLog(answer as unknown as TypedCall, () => 0);
    await request(LIST, { path });
    for (let times = 0; times < 20; times += 1) await request(STATS, { path });
    expect(sent.value.map(({ route }) => route)).toEqual([STATS, STATS, STATS, STATS, LIST]);
  });

  it("truncates a long batch to the start of its first entry", ({ expect }) => {
    const operations = Array.from({ length: 100 }, (_, key) => ({
      key,
      value: "AAAA".repeat(500),
    }));
    const { input, entries } = truncateInput({ path, body: { operations } });
    expect(input).toEqual({ path, body: { operations: [{ key: 0, value: "AAAA".repeat(10) }] } });
    expect(entries).toBe(100);
  });

  it("shows a short batch unchanged", ({ expect }) => {
    const input = { path, body: { operations: ["A".repeat(500)] } };
    expect(truncateInput(input)).toEqual({ input, entries: null });
  });
});
