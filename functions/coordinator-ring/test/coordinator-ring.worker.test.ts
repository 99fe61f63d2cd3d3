import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { createTestService } from "../../http/test/app-fixture.ts";

const { call } = createTestService({ env, key: inject("apiKey") });

const RING = "/coordinator-ring";
const K = `${RING}/keys`;
const version = (answer: { json(): unknown }) => (answer.json() as { version: string }).version;
/** With a long deadline, because the first call creates the ring. */
const put = (key: string, body: string, headers: Record<string, string> = {}) =>
  call(`${K}/${key}`, { method: "PUT", body, headers: { "Kv-Deadline-Ms": "10000", ...headers } });
const post = (path: string, body: object) =>
  call(`${RING}${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", "Kv-Deadline-Ms": "10000" },
  });

describe("a key on the ring", () => {
  it("is written, read, changed under a condition and deleted", async ({ expect }) => {
    const written = await put("a", "1", { "Content-Type": "text/plain" });
    expect(written.status).toBe(201);
    const read = await call(`${K}/a`);
    const tag = `"${version(written)}"`;
    expect([read.status, read.text, read.headers.get("ETag")]).toEqual([200, "1", tag]);
    expect(read.headers.get("Content-Type")).toBe("text/plain");
    expect(read.headers.get("Kv-Epoch")).toMatch(/^\d+$/);
    expect(read.headers.get("Kv-Node")).toMatch(/^node-[123]$/);
    expect((await call(`${K}/a`, { headers: { "If-None-Match": tag } })).status).toBe(304);
    const rejected = await put("a", "2", { "If-None-Match": "*" });
    expect([rejected.code, rejected.headers.get("ETag")]).toEqual(["precondition_failed", tag]);
    expect((await put("a", "2", { "If-Match": tag })).status).toBe(200);
    expect((await put("a", "3", { "If-Match": tag })).code).toBe("precondition_failed");
    expect((await call(`${K}/a`, { method: "DELETE" })).status).toBe(204);
    expect((await call(`${K}/a`)).code).toBe("not_found");
    expect((await put("a", "3")).status).toBe(201);
  });

  it("reports its remaining TTL, and expires after that", async ({ expect }) => {
    const timed = (key: string, ttlMs: number) => put(`${key}?ttlMs=${ttlMs}`, "1");
    expect((await timed("timed", 60_000)).status).toBe(201);
    const left = Number((await call(`${K}/timed`)).headers.get("Kv-Expires-In-Ms"));
    expect(left).toBeGreaterThan(0);
    expect(left).toBeLessThanOrEqual(60_000);
    expect((await timed("timed", 1)).status).toBe(200);
    await expect.poll(async () => (await call(`${K}/timed`)).code).toBe("not_found");
    expect((await put("timed", "2", { "If-Match": "*" })).code).toBe("precondition_failed");
    expect((await put("timed", "2", { "If-None-Match": "*" })).status).toBe(201);
    expect((await call(`${K}/timed`)).headers.get("Kv-Expires-In-Ms")).toBeNull();
  });

  it("rejects a lower fencing token than before", async ({ expect }) => {
    const under = (fence: number) => ({ "Kv-Fence": `jobs/lock/${fence}` });
    expect((await put("fenced", "1", under(9))).status).toBe(201);
    expect((await put("fenced", "2", under(8))).code).toBe("stale_fence");
    expect((await call(`${K}/fenced`)).text).toBe("1");
  });

  it("returns the original response for a retried request, even after another write", async ({
    expect,
  }) => {
    const again = { "Idempotency-Key": "once", "If-None-Match": "*" };
    const first = await put("b", "1", again);
    await put("b", "2");
    const second = await put("b", "1", again);
    expect([first.status, second.status, second.text]).toEqual([201, 201, first.text]);
    expect(second.headers.get("Idempotency-Replayed")).toBe("true");
    expect((await call(`${K}/b`)).text).toBe("2");
    expect((await put("b", "other", again)).code).toBe("idempotency_mismatch");
  });
});

describe("many keys on the ring", () => {
  const patient = { headers: { "Kv-Deadline-Ms": "10000" } };
  const list = async (query: string) => (await call(`${K}?${query}`, patient)).json() as Page;
  interface Page {
    readonly items: readonly { readonly key: string; readonly valueBase64?: string }[];
    readonly cursor: string | null;
  }
  interface MgetAnswer {
    readonly items: readonly { readonly status: number }[];
  }

  it("are read with one request", async ({ expect }) => {
    const type = { "Content-Type": "text/plain" };
    const one = version(await put("many%2F1", "1", type));
    await put("many%2F2?ttlMs=60000", "2", type);
    const answer = await post("/mget", { keys: ["many%2F1", "many/1", "none", "many/2"] });
    const found = { status: 200, contentType: "text/plain" };
    expect([answer.status, answer.json()]).toEqual([
      200,
      {
        items: [
          { key: "many%2F1", status: 404 },
          { key: "many/1", version: one, valueBase64: "MQ==", ...found },
          { key: "none", status: 404 },
          {
            key: "many/2",
            version: expect.any(String),
            valueBase64: "Mg==",
            ...found,
            expiresInMs: expect.any(Number),
          },
        ],
      },
    ]);
    const tooMany = Array.from({ length: 101 }, (_, at) => `${at}`);
    for (const keys of [[], tooMany, [""]]) {
      expect((await post("/mget", { keys })).code).toBe("bad_body");
    }
  });

  it("end a page of the listing, and are omitted from mget, once their values are too large", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 14 }, (_, at) => `large-${at}`);
    for (const key of keys) await put(key, "x".repeat(256 * 1_024));
    const { items } = (await post("/mget", { keys })).json() as MgetAnswer;
    expect(new Set(items.map(({ status }) => status))).toEqual(new Set([200, 413]));
    const seen: string[] = [];
    let pages = 0;
    for (let cursor: string | null = ""; cursor !== null && pages < 14; pages += 1) {
      const page: Page = await list(`prefix=large-&cursor=${encodeURIComponent(cursor)}`);
      expect(page.items.every(({ valueBase64 }) => valueBase64 !== "")).toBe(true);
      seen.push(...page.items.map(({ key }) => key));
      cursor = page.cursor;
    }
    expect(pages).toBeGreaterThan(1);
    expect(seen.toSorted()).toEqual(keys.toSorted());
  });

  it("are all removed by deleting the first page until it is empty", async ({ expect }) => {
    const names = Array.from({ length: 12 }, (_, at) => `old-${at}`);
    for (const name of names) await put(name, "1");
    const deleted: string[] = [];
    for (;;) {
      const { items, cursor } = await list("prefix=old-&limit=2");
      if (items.length === 0) {
        expect(cursor).toBeNull();
        break;
      }
      for (const { key } of items) {
        deleted.push(key);
        await call(`${K}/${key}`, { method: "DELETE" });
      }
    }
    expect(deleted.toSorted()).toEqual(names.toSorted());
  });

  it("are listed page by page, with or without their values", async ({ expect }) => {
    for (let at = 0; at < 5; at += 1) await put(`list-${at}`, `${at}`);
    await put("list-gone", "1");
    await call(`${K}/list-gone`, { method: "DELETE" });
    const seen: string[] = [];
    let cursor = "";
    for (let page = 0; page < 20; page += 1) {
      const found = await list(`prefix=list-&limit=2&cursor=${encodeURIComponent(cursor)}`);
      seen.push(...found.items.map(({ key }) => key));
      if (found.cursor === null) break;
      cursor = found.cursor;
    }
    expect(seen.toSorted()).toEqual([0, 1, 2, 3, 4].map((at) => `list-${at}`));
    const [whole] = (await list("prefix=list-3")).items;
    expect(whole).toMatchObject({ key: "list-3", valueBase64: "Mw==" });
    const { valueBase64, ...brief } = whole as { key: string; valueBase64?: string };
    expect(await list("prefix=list-3&values=false")).toEqual({ items: [brief], cursor: null });
    const wrong = [`prefix=x&cursor=${encodeURIComponent(cursor)}`, "cursor=list-1"];
    for (const query of wrong) expect((await call(`${K}?${query}`)).code).toBe("bad_cursor");
    for (const query of ["limit=0", "limit=1001", "values=no", "start=a"]) {
      expect((await call(`${K}?${query}`)).code).toBe("bad_query");
    }
  });
});

describe("the ring", () => {
  it("shows its nodes, the nodes of a key, all leaders, and past events", async ({ expect }) => {
    await put("c", "1");
    const ring = (await call(`${RING}/ring`)).json();
    const node = { state: "alive", partitions: expect.any(Object) };
    expect(ring).toMatchObject({
      partitions: 256,
      lost: 0,
      nodes: ["node-1", "node-2", "node-3"].map((id) => ({ id, ...node })),
    });
    const leadersOfKey = async () => {
      const place = (await call(`${RING}/ring/locate?key=c`)).json() as {
        leader: string;
        partition: number;
      };
      expect(place).toMatchObject({ partition: expect.any(Number), replicas: expect.any(Array) });
      const served = (await call(`${K}/c`)).headers.get("Kv-Node");
      const { partitions } = (await call(`${RING}/ring/partitions`)).json() as {
        partitions: { leader: string; state: string }[];
      };
      expect(partitions).toHaveLength(256);
      return [...new Set([place.leader, served, partitions[place.partition]?.leader])];
    };
    // The ring replaces a leader that was slow, also between these calls.
    await expect.poll(leadersOfKey).toEqual([expect.stringMatching(/^node-/)]);
    const page = (await call(`${RING}/ring/events?limit=1`)).json() as { next: number };
    expect(page).toMatchObject({ events: [{ seq: 1, epoch: expect.any(Number) }], next: 1 });
    const rest = (await call(`${RING}/ring/events?after=${page.next}`)).json();
    expect(rest).toMatchObject({ events: expect.any(Array) });
  });

  it("lets its coordinator sleep while nothing is left to do", async ({ expect }) => {
    await put("d", "1");
    const coordinator = env.RING_COORDINATOR.getByName(env.INSTANCE);
    const sleepsForMs = () =>
      runInDurableObject(coordinator, async (_object, { storage }) => {
        const atMs = await storage.getAlarm();
        return atMs === null ? Number.POSITIVE_INFINITY : atMs - Date.now();
      });
    // Other tests have deleted keys, whose tombstones the coordinator removes 81 s later.
    await expect.poll(sleepsForMs, { timeout: 90_000 }).toBeGreaterThan(60_000);
    expect((await call(`${K}/d`)).text).toBe("1");
    expect(await sleepsForMs()).toBeGreaterThan(60_000);
  });

  it("wakes its coordinator while an operator polls a running operation", async ({ expect }) => {
    const coordinator = env.RING_COORDINATOR.getByName(env.INSTANCE);
    await runInDurableObject(coordinator, async (object, { storage }) => {
      const { operations } = new RingRows(storage.sql);
      const operation = {
        id: "polled",
        kind: "join",
        node: "",
        moved: 0,
        total: 0,
        detail: "",
      } as const;
      operations.save({ ...operation, state: "running" });
      await object.operation(operation.id);
      const atMs = await storage.getAlarm();
      operations.save({ ...operation, state: "done" });
      expect(atMs ?? Number.POSITIVE_INFINITY).toBeLessThanOrEqual(Date.now() + 2_000);
    });
  });

  it("has nothing to recover while no data is lost", async ({ expect }) => {
    await put("e", "1");
    const answer = await post("/recover", { acceptLoss: true });
    expect([answer.status, answer.json()]).toEqual([200, { recovered: 0, lost: 0 }]);
  });

  it("explains to an operator why a change is rejected", async ({ expect }) => {
    const rejections = [
      [await post("/nodes", { id: "node-1" }), 409, "already_member"],
      [await post("/nodes", { id: "elsewhere" }), 422, "unknown_node"],
      [await call(`${RING}/nodes/node-1`, { method: "DELETE" }), 422, "would_lose_quorum"],
      [await call(`${RING}/nodes/node-9`, { method: "DELETE" }), 422, "unknown_node"],
      [await call(`${RING}/operations/none`), 404, "no_such_operation"],
      [await post("/bootstrap", {}), 400, "bad_body"],
      [await post("/recover", {}), 400, "bad_body"],
    ] as const;
    for (const [answer, status, code] of rejections) {
      expect([answer.status, answer.code]).toEqual([status, code]);
    }
  });
});
