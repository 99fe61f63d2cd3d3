/** The adapter calls a protected member of the SDK. These tests fail if an upgrade changes how that behaves. */
import { Redis } from "@upstash/redis/cloudflare";
import { afterEach, describe, it, vi } from "vitest";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { classifyRedisError } from "./classify-error.ts";
import { restApi } from "./rest-api.ts";

const KEY = `rest-api-${crypto.randomUUID()}`;
const TEXT = 'ü"\\\n\u0000\u2028😀';
const NESTED = "return {ARGV[1], 7, false, {'T0s=', {}}, '{\"a\":1}'}";

const { redis: stores, direct } = useTestStores("redis");

afterEach(() => void vi.restoreAllMocks());

function connect(token = stores.token) {
  const address = { url: `${stores.url}/`, token };
  const sdk = new Redis({
    ...address,
    enableAutoPipelining: false,
    automaticDeserialization: false,
    enableTelemetry: false,
  });
  const post = restApi(address);
  const ours = async (...commands: Parameters<typeof post>[0]) => {
    const results = await post(commands, null).catch((error: UpstreamError) => [error]);
    return results.map((one) => (one instanceof UpstreamError ? one.storeCode : one));
  };
  return { sdk, ours };
}

const codeOf = (message: string) => classifyRedisError(message)?.storeCode;

describe("the adapter and the SDK's public API", () => {
  it("send the same requests", async ({ expect }) => {
    const { sdk, ours } = connect();
    const { calls } = vi.spyOn(globalThis, "fetch").mock;
    await ours(["set", KEY, TEXT, "px", 60_000]);
    await ours(["set", KEY, TEXT, "px", 60_000], ["get", KEY]);
    await sdk.set(KEY, TEXT, { px: 60_000 });
    await sdk.pipeline().set(KEY, TEXT, { px: 60_000 }).get(KEY).exec();

    const requests = calls.map(([url, init]) => ({
      url,
      method: init?.method,
      headers: Object.fromEntries(new Headers(init?.headers)),
      body: init?.body,
    }));
    const optional = { "upstash-sync-token": expect.any(String) };
    expect(requests.slice(2)).toEqual(
      requests.slice(0, 2).map((one) => ({ ...one, headers: { ...one.headers, ...optional } })),
    );
  });

  it("decode the same replies, with and without base64", async ({ expect }) => {
    const { sdk, ours } = connect();
    const nested = [TEXT, 7, null, ["T0s=", []], '{"a":1}'];
    expect([await sdk.eval(NESTED, [], [TEXT])]).toEqual([nested]);
    expect(await ours(["eval", NESTED, 0, TEXT])).toEqual([nested]);

    const replies = [nested, null, "", 0];
    const none = `${KEY}-none`;
    const pipeline = sdk.pipeline().eval(NESTED, [], [TEXT]).get(none).echo("").exists(none);
    expect(await pipeline.exec()).toEqual(replies);
    expect(
      await ours(["eval", NESTED, 0, TEXT], ["get", none], ["echo", ""], ["exists", none]),
    ).toEqual(replies);
  });

  it("find the same errors in a command, in a pipeline and in a rejected request", async ({
    expect,
  }) => {
    const { sdk, ours } = connect();
    const stranger = connect("wrong");
    const unknown = "0".repeat(40);
    const thrown = ({ message }: Error) => [codeOf(message)];
    const pipeline = sdk.pipeline().evalsha(unknown, [], []).echo("next");
    const bySdk = [
      await sdk.evalsha(unknown, [], []).catch(thrown),
      (await pipeline.exec({ keepErrors: true })).map(({ error, result }) =>
        error === undefined ? result : codeOf(error),
      ),
      await stranger.sdk.pipeline().ping().ping().exec().catch(thrown),
    ];
    expect(bySdk).toEqual([["NOSCRIPT"], ["NOSCRIPT", "next"], ["WRONGPASS"]]);
    expect([
      await ours(["evalsha", unknown, 0]),
      await ours(["evalsha", unknown, 0], ["echo", "next"]),
      await stranger.ours(["ping"], ["ping"]),
    ]).toEqual(bySdk);
  });
});

describe("the adapter", () => {
  const REQUESTS = [
    { name: "a command", commands: [["INCR", KEY]] },
    { name: "a pipeline", commands: [["INCR", KEY], ["PING"]] },
  ];

  it.for(REQUESTS)(
    "sends $name once when the response is lost",
    async ({ commands }, { expect }) => {
      await direct.del(KEY);
      stores.faults.add({ target: "main", kind: "drop-response", count: 1 });
      await expect(restApi(stores)(commands, null)).rejects.toMatchObject({ outcome: "unknown" });
      expect(await direct.get(KEY)).toBe("1");
    },
  );

  it.for(REQUESTS)(
    "aborts $name, and does not mistake that for a reply",
    async ({ commands }, { expect }) => {
      const fetch = vi.spyOn(globalThis, "fetch");
      const signal = AbortSignal.abort("late");
      await expect(restApi(stores)(commands, signal)).rejects.toMatchObject({ fault: "timeout" });
      expect(fetch.mock.calls[0]?.[1]?.signal).toBe(signal);
    },
  );

  it("classifies an error by the store's message, not by the command's text", async ({
    expect,
  }) => {
    const { ours } = connect();
    expect(await ours(["evalsha", "0".repeat(40), 0, "Too many subrequests"])).toEqual([
      "NOSCRIPT",
    ]);
  });
});
