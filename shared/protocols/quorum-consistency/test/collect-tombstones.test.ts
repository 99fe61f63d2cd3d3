import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { collectTombstones } from "../collect-tombstones.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";

const HOUR_MS = 60 * 60_000;

describe("a key that was deleted with a fencing token", () => {
  it("rejects lower tokens for a day, and is then forgotten", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    cluster.network.conditions = RELIABLE_NETWORK;
    const process = cluster.process("p");
    let ids = 0;
    const put = async (text: string | null, number: number) => {
      const content = text === null ? null : { valueBase64: text, contentType: "" };
      const op = { id: `op${++ids}`, body: "", nonce: "" };
      const condition = { kind: "none", fence: { lock: "jobs/l", number } } as const;
      const quorum = cluster.quorum(process, 5_000);
      return (await write(quorum, "k", { content, op, condition })).result.kind;
    };
    const collectAfter = async (ms: number) => {
      await world.sleep(ms);
      return await collectTombstones(cluster.quorum(process, 5_000));
    };
    const story = async () => {
      expect(await put("1", 9)).toBe("written");
      expect(await put(null, 9)).toBe("deleted");
      expect((await collectAfter(HOUR_MS)).nextInMs).toBeGreaterThan(22 * HOUR_MS);
      await collectAfter(22 * HOUR_MS);
      expect(await put("old", 8)).toBe("stale_fence");
      // The rejected write has left a promise behind, so the tombstone is first accepted again.
      await collectAfter(2 * HOUR_MS);
      expect((await collectAfter(25 * HOUR_MS)).nextInMs).toBeNull();
      expect(await put("new", 8)).toBe("written");
    };
    await world.run(story());
  });
});
