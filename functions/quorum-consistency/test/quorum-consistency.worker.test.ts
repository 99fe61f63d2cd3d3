import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { MaintenanceRows } from "../../../durable-objects/quorum-consistency/maintenance-rows.ts";
import { QuorumKeeper } from "../../../durable-objects/quorum-consistency/quorum-keeper.ts";
import { setAlarm } from "../../../durable-objects/set-alarm.ts";
import { createTestService } from "../../http/test/app-fixture.ts";

const { call, works } = createTestService({ env, key: inject("apiKey") });

const PATTERN = "/quorum-consistency";
const K = `${PATTERN}/keys`;
const version = (answer: { json(): unknown }) => (answer.json() as { version: string }).version;
const put = (key: string, body: string, headers: Record<string, string> = {}) =>
  call(`${K}/${key}`, { method: "PUT", body, headers: { "Kv-Deadline-Ms": "10000", ...headers } });

/** Waits for the end of an operation. */
async function ended(operation: string): Promise<unknown> {
  for (;;) {
    const answer = (await call(`${PATTERN}/operations/${operation}`)).json();
    if ((answer as { state: string }).state !== "running") return answer;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

const begin = async (path: string, body: unknown = {}) => {
  const answer = await call(`${PATTERN}/${path}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
  });
  return { answer, operation: (answer.json() as { operation: string }).operation };
};

describe("a key on three voters", () => {
  it("is written, read, changed with If-Match and deleted", async ({ expect }) => {
    const written = await put("a", "1", { "Content-Type": "text/plain" });
    expect([written.status, written.text]).toEqual([201, expect.stringContaining("version")]);
    expect(written.headers.get("Kv-Acks")).toMatch(/^[23]\/3$/);
    const read = await call(`${K}/a`);
    expect([read.status, read.text, read.headers.get("ETag")]).toEqual([
      200,
      "1",
      `"${version(written)}"`,
    ]);
    expect(read.headers.get("Kv-Consistency")).toBe("linearizable");
    expect((await put("a", "2", { "If-None-Match": "*" })).code).toBe("precondition_failed");
    const second = await put("a", "2", { "If-Match": `"${version(written)}"` });
    expect([second.status, second.headers.get("Kv-Hinted")]).toEqual([200, "0"]);
    expect((await call(`${K}/a`, { method: "DELETE" })).status).toBe(204);
    expect((await call(`${K}/a`)).code).toBe("not_found");
    expect((await put("a", "3")).status).toBe(201);
  });

  it("is absent once it has expired, for reads and for conditions", async ({ expect }) => {
    expect((await put("code?ttlMs=60000", "1")).status).toBe(201);
    for (const level of ["", "?level=one"]) {
      const read = await call(`${K}/code${level}`);
      const left = Number(read.headers.get("Kv-Expires-In-Ms"));
      expect([read.text, left > 0, left <= 60_000]).toEqual(["1", true, true]);
    }
    expect((await put("code?ttlMs=1", "2", { "If-None-Match": "*" })).status).toBe(412);
    expect((await put("code?ttlMs=1", "2")).status).toBe(200);
    await expect.poll(async () => (await call(`${K}/code`)).status).toBe(404);
    expect((await call(`${K}/code?level=one`)).status).toBe(404);
    expect((await put("code", "3", { "If-Match": "*" })).status).toBe(412);
    const created = await put("code", "3", { "If-None-Match": "*" });
    expect([created.status, (await call(`${K}/code`)).text]).toEqual([201, "3"]);
  });

  it("rejects a lower fencing token than before", async ({ expect }) => {
    const under = (fence: number) => ({ "Kv-Fence": `jobs/lock/${fence}` });
    expect((await put("fenced", "1", under(9))).status).toBe(201);
    expect((await put("fenced", "2")).status).toBe(200);
    expect((await put("fenced", "3", under(8))).code).toBe("stale_fence");
    expect((await call(`${K}/fenced`)).text).toBe("2");
  });

  it("returns the original response for a retried write, even if that was a rejection", async ({
    expect,
  }) => {
    const once = { "Idempotency-Key": "once" };
    const first = await put("b", "1", once);
    expect((await put("b", "2")).status).toBe(200);
    const second = await put("b", "1", once);
    expect([second.status, version(second)]).toEqual([201, version(first)]);
    expect(second.headers.get("Idempotency-Replayed")).toBe("true");
    const create = { "Idempotency-Key": "refused", "If-None-Match": "*" };
    expect((await put("b", "3", create)).status).toBe(412);
    await call(`${K}/b`, { method: "DELETE" });
    expect((await put("b", "3", create)).status).toBe(412);
  });

  it("is read from one node with level=one, which the response indicates", async ({ expect }) => {
    await put("c", "1");
    const read = await call(`${K}/c?level=one`);
    expect(read.headers.get("Kv-Consistency")).toBe("eventual");
    expect([200, 404]).toContain(read.status);
  });

  it("shows which version each node holds", async ({ expect }) => {
    const written = await put("d", "1");
    await Promise.all(works);
    const seen = async () => (await call(`${K}/d/replicas`)).json() as { replicas: unknown[] };
    const expected = ["node-1", "node-2", "node-3"].map((node) => {
      return { node, state: "ok", version: version(written) };
    });
    // On a busy machine, nodes can be unreachable for a moment.
    await expect.poll(seen).toEqual({ replicas: expected });
  });
});

describe("an operator", () => {
  it("sees what nodes have missed, and can repair them", async ({ expect }) => {
    const { nodes } = (await call(`${PATTERN}/hints`)).json() as { nodes: unknown[] };
    expect(nodes).toContainEqual({
      node: "node-1",
      pending: 0,
      oldestAt: null,
      overflowed: false,
    });
    for (const path of ["hints/replay", "repair"]) {
      const { answer, operation } = await begin(path, { node: "node-1" });
      expect(answer.status).toBe(202);
      expect(await ended(operation)).toMatchObject({ state: "done" });
    }
    expect((await begin("repair", { node: "node-4" })).answer.code).toBe("unknown_node");
    expect((await call(`${PATTERN}/operations/none`)).code).toBe("no_such_operation");
  });

  it("deletes all keys, and the nodes accept writes again automatically", async ({ expect }) => {
    await put("e", "1");
    const { operation } = await begin("bootstrap", { discard: true });
    expect(await ended(operation)).toMatchObject({ state: "done" });
    expect((await put("e", "2")).status).toBe(201);
  });
});

describe("the keeper", () => {
  it("runs again at a time that was requested during a round", async ({ expect }) => {
    await put("f", "1");
    await Promise.all(works);
    const keeper = env.QUORUM_KEEPER.getByName("asked");
    const inMs = await runInDurableObject(keeper, async (object, { storage }) => {
      const round = object.alarm();
      await object.attend(90_000);
      await round;
      return Number(await storage.getAlarm()) - Date.now();
    });
    expect(inMs).toBeGreaterThan(80_000);
  });

  const CALLERS = {
    "a health check": (keeper: QuorumKeeper) => keeper.lost(),
    "a Worker that finds an empty node": (keeper: QuorumKeeper) => keeper.notice("empty"),
    "an operator who polls": (keeper: QuorumKeeper) => keeper.operation("polled"),
  };

  it.for(Object.entries(CALLERS))(
    "ends its backoff after a long loss for %s",
    async ([name, caller], { expect }) => {
      await put("f", "1");
      await runInDurableObject(env.QUORUM_KEEPER.getByName(name), async (object, state) => {
        const { storage } = state;
        await object.alarm();
        const rows = new MaintenanceRows(storage.sql);
        rows.update({ isFounded: true, lostNodes: 2, blockedSinceMs: 0 });
        const progress = { moved: 0, total: 0, detail: "" };
        rows.operations.save({
          id: "polled",
          kind: "replay",
          node: "",
          state: "running",
          ...progress,
        });
        await setAlarm(storage, Date.now() + 3_600_000);
        await caller(new QuorumKeeper(state, env));
        await expect
          .poll(async () => Number(await storage.getAlarm()) - Date.now())
          .toBeLessThanOrEqual(60_000);
      });
    },
  );
});
