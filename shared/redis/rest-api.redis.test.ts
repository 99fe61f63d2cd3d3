/** The emulator could share a mistake with the adapter. The SDK, which is known to work with Upstash, cannot. */
import { Redis } from "@upstash/redis/cloudflare";
import { afterEach, describe, inject, it, vi } from "vitest";
import { UpstreamError } from "../kernel/errors.ts";
import { refusalOf } from "./classify-error.ts";
import { restApi } from "./rest-api.ts";

const KEY = `rest-api-${crypto.randomUUID()}`;
const TEXT = 'ü"\\\n\u0000\u2028😀';
const NESTED = "return {ARGV[1], 7, false, {'T0s=', {}}, '{\"a\":1}'}";

afterEach(() => void vi.restoreAllMocks());

function connect(token = inject("redis").token) {
  const address = { url: `${inject("redis").url}/`, token };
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

const codeOf = (message: string) => refusalOf(message)?.storeCode;

describe("the REST adapter and @upstash/redis", () => {
  it("send the same requests, apart from two optional headers", async ({ expect }) => {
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
    // Our replies are text, and our reads go to the primary (`upstash.ts`), so we need neither.
    const optional = { "upstash-encoding": "base64", "upstash-sync-token": expect.any(String) };
    expect(requests.slice(2)).toEqual(
      requests.slice(0, 2).map((one) => ({ ...one, headers: { ...one.headers, ...optional } })),
    );
  });

  it("decode the same replies, although only the SDK asks for base64", async ({ expect }) => {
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
