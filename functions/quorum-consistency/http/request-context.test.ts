import { describe, it } from "vitest";
import { COLLECTION_DELAY_MS } from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { notifyKeeper, reportExpiry } from "./request-context.ts";

describe("a report to the keeper", () => {
  it("is retried when no response arrives", async ({ expect }) => {
    const reported: number[] = [];
    const attend = async (inMs: number) => {
      reported.push(inMs);
      if (reported.length === 1) throw new Error("The connection was lost.");
    };
    const works: Promise<unknown>[] = [];
    const waitUntil = (work: Promise<unknown>) => works.push(work);
    const env = { QUORUM_KEEPER: { getByName: () => ({ attend }) } };
    notifyKeeper(createDepsFor()(env, { deadlineMs: 1_000, waitUntil }), "deleted");
    for (const work of works) await work;
    expect(reported).toEqual([COLLECTION_DELAY_MS, COLLECTION_DELAY_MS]);
  });

  it("covers only the earliest expiry, because the keeper then finds the others", async ({
    expect,
  }) => {
    const reported: number[] = [];
    const attend = async (inMs: number) => {
      reported.push(inMs - COLLECTION_DELAY_MS);
    };
    const works: Promise<unknown>[] = [];
    const waitUntil = (work: Promise<unknown>) => works.push(work);
    const env = { QUORUM_KEEPER: { getByName: () => ({ attend }) } };
    const deps = createDepsFor()(env, { deadlineMs: 1_000, waitUntil });
    for (const ttlMs of [60_000, 60_000, 90_000, 1_000, 5_000]) reportExpiry(deps, ttlMs);
    for (const work of works) await work;
    expect(reported).toEqual([60_000, 1_000]);
  });
});
