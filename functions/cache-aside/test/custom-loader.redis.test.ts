import { beforeAll, describe, it } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { dataKey } from "../redis/keys.ts";
import { createWholeWorker, READER } from "./whole-worker.ts";

const { redis, direct } = useTestStores("redis");
let call: ReturnType<typeof createWholeWorker>["call"];

beforeAll(async () => {
  // No Postgres is configured.
  ({ call } = createWholeWorker({ redis }));
});

const get = (id: string, headers = {}) => call("GET", `loaded/${id}`, undefined, headers);
const put = (id: string, query: string, body: string) => call("PUT", `loaded/${id}?${query}`, body);
const grantOf = async (id: string): Promise<string> => JSON.parse((await get(id)).text).grant;
const keyOf = (id: string) => dataKey({ instance: "routes", tenant: "test", id, kind: "loaded" });

describe("a value that callers load", () => {
  it("is returned as it was sent, with one command", async ({ expect }) => {
    const text = '{"value": {"n": 12345678901234567890, "price": 1.10}}';
    // The first call of a script sends its source.
    await put("first", `grant=${await grantOf("first")}`, "{}");
    const miss = await countCommands(direct, async () => {
      expect((await put("a", `grant=${await grantOf("a")}`, text)).text).toBe('{"stored":true}');
    });
    let requests = 0;
    const hit = await countCommands(direct, async () => {
      requests = await countRoundTrips(redis, async () => {
        expect(await get("a")).toMatchObject({ status: 200, text });
      });
    });
    expect({ miss, hit, requests }).toEqual({ miss: 7, hit: 1, requests: 1 });
  });

  it("expires its TTL after its load began", async ({ expect }) => {
    const grant = await grantOf("b");
    await put("b", `grant=${grant}&ttlMs=50000`, "{}");
    const beganAtMs = Math.floor(Number(grant.split(".")[1]) / 1_000);
    expect(await direct.pexpiretime(keyOf("b"))).toBe(beganAtMs + 50_000);
  });

  it("is not stored when its load took longer than its TTL", async ({ expect }) => {
    const grant = await grantOf("c");
    await sleep(5);
    await put("c", `grant=${grant}&ttlMs=1`, '{"value":"old"}');
    expect(JSON.parse((await get("c")).text)).toEqual({ grant: expect.any(String) });
  });

  it("is loaded by the next caller immediately after a load has failed", async ({ expect }) => {
    const first = await grantOf("d");
    const waiting = grantOf("d");
    await put("d", `grant=${first}&ttlMs=0`, "{}");
    expect(await waiting).not.toBe(first);
    expect((await put("d", `grant=${first}`, "{}")).text).toBe('{"stored":false}');
  });

  it("is loaded without a grant by a caller who may only read", async ({ expect }) => {
    expect((await get("e", READER)).text).toBe('{"grant":null}');
    await put("e", `grant=${await grantOf("e")}`, '{"value":1}');
    expect((await get("e", READER)).text).toBe('{"value":1}');
  });

  it("is reloaded immediately after an invalidation, even while an earlier load is running", async ({
    expect,
  }) => {
    const earlier = await grantOf("g");
    await call("POST", "invalidate", '{"ids":["g"]}');
    let grant = "";
    const requests = await countRoundTrips(redis, async () => {
      grant = await grantOf("g");
    });
    expect(requests).toBe(1);
    expect((await put("g", `grant=${earlier}`, '{"value":"old"}')).text).toBe('{"stored":false}');
    expect((await put("g", `grant=${grant}`, '{"value":"new"}')).text).toBe('{"stored":true}');
  });

  it("may have an id from another system", async ({ expect }) => {
    const ids = ["ann+shop@example.com", "/de/Preise?a=1&b=%2F", "größe 38"];
    for (const id of ids) {
      const path = encodeURIComponent(id);
      await put(path, `grant=${await grantOf(path)}`, '{"value":1}');
      expect((await get(path)).text).toBe('{"value":1}');
    }
    const { text } = await call("POST", "invalidate", JSON.stringify({ ids }));
    expect(text).toBe('{"invalidated":3}');
  });

  it("is invalidated without Postgres", async ({ expect }) => {
    await put("f", `grant=${await grantOf("f")}`, '{"value":1}');
    const { text } = await call("POST", "invalidate", '{"ids":["f"]}');
    expect([text, await direct.exists(keyOf("f"))]).toEqual(['{"invalidated":1}', 0]);
  });
});
