/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { it, vi } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { assign } from "../../../shared/protocols/coordinator-ring/assignment.ts";
import { indexMember } from "../../../shared/protocols/coordinator-ring/partition.ts";
import { placeOf } from "./fixture.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

it("loses no write in an election, and does not trust the old leader", async ({ expect }) => {
  const ring = new InMemoryRing(memorySql());
  const { partition, key } = placeOf("max-jobs");
  const [a = "", b = "", c = ""] = assign(NODES)[partition] ?? [];
  const valueOn = (node: string) =>
    ring.models.get(node)?.records.get(partition)?.get(indexMember(key))?.value;
  const values = () => [a, b, c].map((node) => valueOn(node)?.valueBase64);
  const epoch = () => Number(ring.coordinator.texts()[partition]?.split(" ")[0]);
  await ring.put("max-jobs", "100");
  const firstEpoch = epoch();
  expect(ring.leaderOf("max-jobs")).toBe(a);

  // 1. B misses a write, and the coordinator does not notice.
  ring.isReportLost = true;
  ring.down.add(b);
  await ring.put("max-jobs", "70");
  ring.down.delete(b);
  ring.isReportLost = false;
  expect(values()).toEqual(["70", "100", "70"]);
  const staleIsolate = ring.deploy({});

  // 2 to 4. A becomes unreachable, and B is elected. A write that requires the version of 70 succeeds.
  ring.down.add(a);
  await ring.replace("max-jobs", valueOn(c)?.version ?? "", "50");
  expect([ring.leaderOf("max-jobs"), epoch()]).toEqual([b, firstEpoch + 1]);
  expect(values()).toEqual(["70", "50", "50"]);

  // 5. A returns. A Worker with the old map queries it, but does not return its 70.
  ring.down.delete(a);
  const read = vi.spyOn(staleIsolate.nodes, "read");
  expect(await ring.get("max-jobs", staleIsolate)).toBe("50");
  expect(read).toHaveBeenCalledWith(a, expect.objectContaining({ epoch: firstEpoch }));
});
