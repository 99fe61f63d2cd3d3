import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

const stores = env.SSTABLE_STORE;
const withoutName = (name: string) =>
  stores.get(stores.idFromString(stores.idFromName(name).toString()));
type Stub = ReturnType<typeof withoutName>;
const knownName = (stub: Stub) => runInDurableObject(stub, (_, { id }) => id.name);

async function write(stub: Stub): Promise<void> {
  const id = crypto.randomUUID().slice(0, 8);
  const reply = await stub.write({
    key: "a",
    content: { type: "text/plain", value: new Uint8Array(1) },
    op: { id, body: "", nonce: id },
    condition: { kind: "none" },
    expiresAtMs: Date.now() + 60_000,
  });
  expect(reply).toMatchObject({ answer: { kind: "written" } });
}

function setUp() {
  isolateWide("warnings@1", () => new Set()).clear();
  claimLinesAbout("was not told its name");
  const registry = crypto.randomUUID();
  return { registry, name: `${registry}/main/notes`, warn: spyOnLog("warn") };
}

describe("an object that is not told its name", () => {
  it("warns once on a write, but not on a read or an alarm", async () => {
    const { name, warn } = setUp();
    const stub = withoutName(name);
    await stub.get("a");
    await runInDurableObject(stub, (object) => object.alarm());
    expect(warn).not.toHaveBeenCalled();
    await write(stub);
    await write(stub);
    expect(warn.mock.calls).toEqual([[expect.stringContaining("backups omit it")]]);
  });

  it("does not warn if its store has registered before", async () => {
    const { name, warn } = setUp();
    const stub = withoutName(name);
    await runInDurableObject(stub, (_, { storage }) => storage.kv.put("listed", true));
    await evictDurableObject(stub);
    await write(stub);
    expect(await knownName(stub)).toBeUndefined();
    expect(warn).not.toHaveBeenCalled();
  });

  it("does not warn if it is the registry", async () => {
    const { registry, name, warn } = setUp();
    const stub = withoutName(registry);
    await stub.get("main/notes");
    await write(stores.getByName(name));
    expect(await stub.get("main/notes")).toMatchObject({ answer: { type: "text/plain" } });
    expect(await knownName(stub)).toBeUndefined();
    expect(warn).not.toHaveBeenCalled();
  });
});
