import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { NODES } from "./simulated-space.ts";
import { newSpace, SPACE } from "./space-fixture.ts";

describe("a forced release of another Redlock client's lease", () => {
  it("has the outcome `unknown` when only some nodes may have removed it", async ({ expect }) => {
    const seen = new Set<string>();
    for (let stopsAfterMs = 1; stopsAfterMs < 40; stopsAfterMs += 1) {
      const { world, network, space, foreign } = newSpace(memorySql);
      const scenario = async () => {
        foreign("set");
        world.after(stopsAfterMs, () => {
          for (const id of NODES.slice(1)) network.stop(id);
        });
        const forcing = await space.callSpace((stub) => stub.force(SPACE, "a", "operator", 1_500));
        const isKept = NODES.every((id) => space.nodes.get(id)?.setForeign("a", "g", 1) === false);
        const outcome = forcing.kind === "ended" ? forcing.kind : forcing.outcome;
        if (outcome === "not_applied") expect(isKept).toBe(true);
        seen.add(`${outcome}, ${isKept ? "kept" : "removed"}`);
      };
      await world.run(scenario());
    }
    expect([...seen]).toEqual(expect.arrayContaining(["ended, removed", "unknown, removed"]));
  });
});
