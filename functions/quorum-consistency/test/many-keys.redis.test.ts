import { afterEach, beforeAll, describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { readMany, readManyAny } from "../../../shared/protocols/quorum-consistency/read-many.ts";
import { tenantKey } from "../../../shared/redis/keys.ts";
import { type ListKeysQuery, listKeys } from "../list.ts";
import { Fixture, NODES } from "./fixture.ts";

const BYTES_MAX = 1_000_000;
const LIMIT = 7;

const nodes = useTestNodes(NODES);
let fixture: Fixture;

beforeAll(async () => {
  fixture = new Fixture(nodes.databases, memorySql());
  await fixture.settle();
});
afterEach(() => mend());

const reject = (target: string) => nodes.faults.add({ target, kind: "refuse" });

async function mend(): Promise<void> {
  nodes.faults.clear();
  await fixture.reached();
}

/** Writes a key that one node misses, without storing a hint. */
async function putWithout(node: string, key: string, value: string): Promise<void> {
  reject(node);
  await (await fixture.write(key, value)).missed;
  await mend();
}

describe("several keys", () => {
  it("are read up to date, whichever node is unavailable or has missed some of them", async ({
    expect,
  }) => {
    for (const away of NODES) {
      const [one = "", other = ""] = NODES.filter((node) => node !== away);
      for (const key of ["a", "b", "c", "gone"]) await fixture.put(key, "old");
      await fixture.put("expired", "old", { ttlMs: 1 });
      await putWithout(one, "a", "new");
      await putWithout(other, "b", "new");
      await fixture.put("gone", null);
      await sleep(5);
      reject(away);
      const names = ["a", "never", "b", "gone", "c", "expired"];
      const { values } = await readMany(fixture.quorum(), { names, valueBytes: BYTES_MAX });
      const found = names.map((name) => atob(values.get(name)?.valueBase64 ?? ""));
      expect(found, `without ${away}`).toEqual(["new", "", "new", "", "old", ""]);
      await mend();
    }
  });

  it("omit values beyond the size limit, but include all versions", async ({ expect }) => {
    const names = ["large-1", "large-2", "large-3"];
    for (const name of names) await fixture.put(name, "x".repeat(600));
    const request = { names, valueBytes: 1_000 };
    const { values } = await readMany(fixture.quorum(), request);
    for (const read of [values, await readManyAny(fixture.quorum(), request)]) {
      const found = names.map((name) => read.get(name));
      expect(found.map((value) => value?.valueBase64?.length)).toEqual([800, 800, undefined]);
      expect(found.map((value) => value?.version)).not.toContain(undefined);
    }
  });
});

describe("a listing of keys", () => {
  /** The keys on each page, until the list ends. `between` runs after each page. */
  const pagesOf = async (request: Partial<ListKeysQuery> = {}, between = async () => {}) => {
    const pages: (readonly string[])[] = [];
    for (let after: string | null = null; pages.length === 0 || after !== null;) {
      const all = { tenant: "t", prefix: "", limit: LIMIT, valueBytes: BYTES_MAX };
      const page = await listKeys(fixture.quorum(), { ...all, ...request, after });
      pages.push(page.items.map(({ key }) => key));
      after = page.next;
      await between();
    }
    return pages;
  };

  it("includes every key once, even if nodes fail during the listing and have missed some keys", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 50 }, (_, at) => `list/${at}`);
    for (const [at, key] of keys.entries()) {
      const missing = NODES[at % 10];
      if (missing === undefined) await fixture.put(tenantKey("t", key), key);
      else await putWithout(missing, tenantKey("t", key), key);
    }
    let turn = 0;
    const pages = await pagesOf({}, async () => {
      await mend();
      reject(NODES[turn++ % NODES.length] ?? "");
    });
    await mend();
    expect(pages.flat().toSorted()).toEqual(keys.toSorted());
    expect(Math.max(...pages.map((page) => page.length))).toBe(LIMIT);
  });

  it("includes only the tenant's existing keys that start with the prefix", async ({ expect }) => {
    const keys = ["ü/1", "ü/2 b", "ü/gone", "ü/expired", "u/1"];
    for (const key of keys) await fixture.put(tenantKey("one", key), "1");
    for (const tenant of ["on", "one:", "one2"]) await fixture.put(tenantKey(tenant, "ü/3"), "1");
    await fixture.put(tenantKey("one", "ü/gone"), null);
    await fixture.put(tenantKey("one", "ü/expired"), "1", { ttlMs: 1 });
    await sleep(5);
    const pages = await pagesOf({ tenant: "one", prefix: "ü/", limit: 1 });
    expect(pages.flat().toSorted()).toEqual(["ü/1", "ü/2 b"]);
    expect((await pagesOf({ tenant: "one", valueBytes: 0 })).flat()).toHaveLength(3);
    expect(await pagesOf({ tenant: "nobody" })).toEqual([[]]);
  });

  it("ends a page before its values exceed the size limit, and resumes from there", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 5 }, (_, at) => `large/${at}`);
    for (const key of keys) await fixture.put(tenantKey("large", key), "x".repeat(600));
    const pages = await pagesOf({ tenant: "large", valueBytes: 1_000 });
    expect(pages.map((page) => page.length)).toEqual([2, 2, 1]);
    expect(pages.flat().toSorted()).toEqual(keys);
  });

  it("misses no key when the nodes differ on the first key and the other values exceed the size limit", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 4 }, (_, at) => `differing/${at}`);
    for (const key of keys) await fixture.put(tenantKey("differing", key), "x".repeat(600));
    const [[first = ""] = []] = await pagesOf({ tenant: "differing", limit: 1 });
    await putWithout("node-1", tenantKey("differing", first), "small");
    reject("node-3");
    const pages = await pagesOf({ tenant: "differing", valueBytes: 1_000 });
    expect(pages.flat().toSorted()).toEqual(keys);
  });

  it("ends a page before a key on which the nodes do not agree in time", async ({ expect }) => {
    const all = { tenant: "late", prefix: "", after: null, limit: LIMIT, valueBytes: BYTES_MAX };
    for (const key of ["a", "b", "c"]) await fixture.put(tenantKey("late", key), "1");
    const [keys = []] = await pagesOf({ tenant: "late" });
    await putWithout("node-1", tenantKey("late", keys[1] ?? ""), "2");
    ignoreStalls();
    const page = async () => {
      reject("node-3");
      // The nodes respond to the first read, and to nothing after that.
      for (const target of ["node-1", "node-2"])
        nodes.faults.add({ target, kind: "refuse", skip: 2 });
      return await listKeys(fixture.quorum({ deadlineMs: 1_000 }), all);
    };
    const { items, next } = await page();
    expect([items.map(({ key }) => key), next]).toEqual([keys.slice(0, 1), keys[0]]);
  });
});
