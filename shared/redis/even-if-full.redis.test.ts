import { afterEach, describe, it } from "vitest";
import { useBareRedis } from "../../local/testing/stores/use-test-stores.ts";
import { evenIfFull } from "./even-if-full.ts";
import type { RedisPort } from "./port.ts";
import { integer } from "./reply.ts";
import { defineScript } from "./script.ts";

const { port, direct } = useBareRedis();
const remove = defineScript<[string], [], number>(
  "#!lua flags=allow-key-locking\nreturn redis.call('DEL', KEYS[1])\n",
  integer,
);

/** A Redis that does not support the flag. */
const withoutFlag: RedisPort = {
  command: (...call) => port.command(...call),
  script: (script, ...call) =>
    port.script({ ...script, source: script.source.replace("allow-oom", "unknown") }, ...call),
};

afterEach(() => direct.config("SET", "maxmemory", 0));

describe("a script that frees space", () => {
  it("runs on a full database, which rejects it otherwise", async ({ expect }) => {
    await direct.set("k", 1);
    await direct.config("SET", "maxmemory", 1);
    await expect(remove(port, ["k"], [])).rejects.toMatchObject({ storeCode: "OOM" });
    expect(await remove(evenIfFull(port), ["k"], [])).toBe(1);
  });

  it("needs the flag only on a full database, and then reports that it is full", async ({
    expect,
  }) => {
    expect(await remove(evenIfFull(withoutFlag), ["k"], [])).toBe(0);
    await direct.config("SET", "maxmemory", 1);
    const removal = remove(evenIfFull(withoutFlag), ["k"], []);
    await expect(removal).rejects.toMatchObject({ storeCode: "OOM" });
  });
});
