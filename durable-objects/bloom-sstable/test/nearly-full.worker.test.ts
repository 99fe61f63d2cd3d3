import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, it, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { SstableStore } from "../sstable-store.ts";

afterEach(() => void vi.restoreAllMocks());

it("warns near the Free plan's limit, and reports the Paid plan's once it has outgrown that", ({
  expect,
}) =>
  runInDurableObject(env.SSTABLE_STORE.getByName("nearly full"), async (_, state) => {
    const object = new SstableStore(state, env);
    const warn = spyOnLog("warn");
    claimLinesAbout("nearly full");
    const databaseSize = vi.spyOn(state.storage.sql, "databaseSize", "get");
    for (const [sizeBytes, warnings, limitBytes] of [
      [799e6, 0, 1e9],
      [800e6, 1, 1e9],
      [1_100e6, 1, DEFAULT_SIZES.storeBytes],
    ] as const) {
      databaseSize.mockReturnValue(sizeBytes);
      const op = { id: `${sizeBytes}`, body: "", nonce: "" };
      const write = { key: "a", by: 1, op, expiresAtMs: Date.now() + 60_000 };
      await object.applyIncrement({ ...write, condition: { kind: "none" } });
      expect(warn).toHaveBeenCalledTimes(warnings);
      expect(await object.stats()).toMatchObject({ answer: { limitBytes } });
    }
  }));
