/** @module What "Change spaces" in `docs/guides/locks.md` relies on. */
import { it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { STORE_MODES } from "./simulated-space.ts";
import { newSpace } from "./space-fixture.ts";

it.for(STORE_MODES)("%s, tokens start above the time of first use", (mode, { expect }) => {
  const { world, take, granted } = newSpace(memorySql, mode);
  const scenario = async () => {
    await world.sleep(60_000);
    const nowMs = world.clock();
    expect((await granted(take("ann"))).fence).toBeGreaterThan(nowMs);
  };
  return world.run(scenario());
});
