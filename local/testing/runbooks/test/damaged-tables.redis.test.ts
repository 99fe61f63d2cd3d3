import { randomBytes } from "node:crypto";
import type { Deployment } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";
import { damageCell, flipByte } from "../store-damage.ts";

const ALL = KEYS.length;
const CARTS = { STORE: "carts" };
const FLUSH = "kv POST /bloom-sstable/stores/carts/flush --fail";
const EXPORT = "npx edge-kv-patterns export --all backup --pattern bloom-sstable --target $URL";

/** Damages the object that was uploaded last. */
async function damageBucket(app: Deployment): Promise<void> {
  const bucket = await app.bucket();
  const { objects } = await bucket.list();
  const [{ key } = { key: "" }] = objects.sort((a, b) => +b.uploaded - +a.uploaded);
  const object = await bucket.get(key);
  if (object === null) throw new Error("The bucket has no table.");
  await bucket.put(key, flipByte(new Uint8Array(await object.arrayBuffer())));
  await app.deploy();
}

/** Whether a compaction is due or running, by the thresholds that `DEFAULT_SIZES` sets for levels 0 and 1. */
async function isCompacting(app: Deployment): Promise<boolean> {
  const { levels } = await app.json("kv GET /bloom-sstable/stores/carts/stats");
  return levels[0].tables >= 4 || levels[1].bytes >= 16 * 1_024 * 1_024;
}

const DAMAGES = [
  {
    place: "a table",
    isFlushed: true,
    hasBucket: false,
    damage: (app: Deployment) =>
      damageCell(app, { table: "table_chunks", column: "bytes", order: "length(bytes) DESC" }),
  },
  { place: "a table in R2", isFlushed: true, hasBucket: true, damage: damageBucket },
  {
    place: "the log",
    isFlushed: false,
    hasBucket: false,
    damage: (app: Deployment) =>
      damageCell(app, { table: "wal", column: "bytes", order: "last_sequence" }),
  },
];

rehearse("recovery.md", "Damaged tables", (page) => {
  /** Returns the number of damaged places on each page. Throws a response that is an error. */
  async function verify(app: Deployment): Promise<number[]> {
    const pages = [await app.json(page.command(/verify$/, CARTS))];
    while (pages.at(-1).cursor) {
      const CURSOR = pages.at(-1).cursor;
      pages.push(await app.json(page.command("CURSOR", { ...CARTS, CURSOR })));
    }
    if (pages.at(-1).cursor !== null) throw new Error(JSON.stringify(pages.at(-1)));
    return pages.map(({ corrupt }) => corrupt.length);
  }
  const isIntact = async (app: Deployment) => (await verify(app)).every((count) => count === 0);

  it.for(DAMAGES)("repairs $place", async ({ isFlushed, hasBucket, damage }, { app, expect }) => {
    await app.deploy({}, { hasBucket });
    const carts = app.client().store("carts");
    await writeKeys(carts, "outdated");
    await app.run(FLUSH);
    // The longer value makes the newer table the larger one.
    const saved = "saved".repeat(10);
    await carts.batch(KEYS.map((key) => ({ put: { key, value: saved } })));
    if (isFlushed) await app.run(FLUSH);
    await app.run(EXPORT);
    await damage(app);
    await writeKeys(carts, "newer", KEYS.slice(0, 1));

    expect(await readKeys(carts)).toEqual({ newer: 1, corrupt: ALL - 1 });
    await expect.poll(() => app.log.join()).toContain(page.quote(/a line such as `(.+?)`/));
    expect(await app.json(page.command("GET"))).toMatchObject({ stores: [{ store: "carts" }] });
    expect(await isIntact(app)).toBe(false);
    for (const step of ["import", "import", "compact", "compact"])
      await app.run(page.command(step, CARTS));
    await expect.poll(() => isIntact(app)).toBe(true);
    expect(await readKeys(carts)).toEqual({ newer: 1, [saved]: ALL - 1 });
    await app.run(EXPORT.replace("backup", "repaired"));
  });

  it("drops a log row first if the store serves no key", async ({ app, expect }) => {
    await app.deploy();
    const carts = app.client().store("carts");
    await carts.batch(KEYS.map((key) => ({ put: { key, value: "saved" } })));
    await app.run(EXPORT);
    for (const column of ["bytes", "keys"])
      await damageCell(app, { table: "wal", column, order: "last_sequence" });

    await expect(verify(app)).rejects.toThrow(page.quote(/says that the store "(.+?)"/));
    await app.run(page.command("compact", CARTS));
    await expect.poll(() => isIntact(app)).toBe(true);
    await app.run(page.command("import", CARTS));
    expect(await readKeys(carts)).toEqual({ saved: ALL });
  });

  it("recovers once the bucket is bound again", async ({ app, expect }) => {
    await app.deploy({}, { hasBucket: true });
    const carts = app.client().store("carts");
    await writeKeys(carts, "saved");
    await app.run(FLUSH);
    await app.deploy({}, { hasBucket: false });
    expect(await readKeys(carts)).toEqual({ corrupt: ALL });

    await app.deploy({}, { hasBucket: true });
    expect(await isIntact(app)).toBe(true);
    expect(await readKeys(carts)).toEqual({ saved: ALL });
  });

  it("finds damage in a store that takes several pages, without traffic", async ({
    app,
    expect,
  }) => {
    await app.deploy();
    const carts = app.client().store("carts");
    // A page covers 32 MiB.
    const valueBytes = 60_000;
    const keys = Array.from({ length: 700 }, (_, n) => `cart-${n}`);
    for (let at = 0; at < keys.length; at += 10) {
      const put = (key: string) => ({
        put: { key, value: randomBytes(valueBytes / 2).toString("hex") },
      });
      await carts.batch(keys.slice(at, at + 10).map(put));
    }
    // A compaction that has already copied a block would remove its damage along with the table.
    await app.run(FLUSH);
    await expect.poll(() => isCompacting(app)).toBe(false);
    // Tables are verified in the order of their IDs. Replaced ones may not have been deleted yet.
    const order = "table_id NOT IN (SELECT table_id FROM manifest), table_id DESC, id";
    await damageCell(app, { table: "table_chunks", column: "bytes", order });

    const pages = await verify(app);
    expect([pages[0], pages.at(-1)]).toEqual([0, 1]);
    await app.run(page.command("compact", CARTS));
    await expect.poll(() => isIntact(app)).toBe(true);
  });
});
