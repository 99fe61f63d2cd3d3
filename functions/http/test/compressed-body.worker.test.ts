import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { concatBytes } from "../../../shared/kernel/encoding/concat-bytes.ts";
import { registerRoutes } from "../key-value/test/register.ts";
import { decodedRequest } from "../request/content-encoding.ts";
import { createTestService } from "./app-fixture.ts";
import { BODY_BYTES_MAX, inputRoutes } from "./input-routes.ts";

const { call } = createTestService({ env, key: inject("apiKey"), routes: inputRoutes });

const post = (body: BodyInit, encoding: string) =>
  call("/t/bodies", {
    method: "POST",
    body,
    headers: { "Content-Type": "application/json", "Content-Encoding": encoding },
  });

async function compressed(text: string, format: "gzip" | "deflate") {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream(format));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

const bodyOf = (sizeBytes: number) => `{"text":"${"x".repeat(sizeBytes - 11)}"}`;

describe("a compressed body", () => {
  const text = '{"text":"ü"}';

  it("reaches the handler decoded", async ({ expect }) => {
    for (const [encoding, format] of [
      ["gzip", "gzip"],
      ["x-gzip", "gzip"],
      ["GZIP", "gzip"],
      ["identity, gzip", "gzip"],
      ["deflate", "deflate"],
    ] as const) {
      const answer = await post(await compressed(text, format), encoding);
      expect([encoding, answer.json()]).toEqual([encoding, { json: { text: "ü" }, text }]);
    }
    for (const none of ["identity", ""]) expect((await post(text, none)).status).toBe(200);
  });

  it("is stored decoded, and is the same operation as the body itself", async ({ expect }) => {
    const store = createTestService({ env, key: inject("apiKey"), routes: registerRoutes() });
    const put = (body: BodyInit, headers: HeadersInit) =>
      store.call("/t/keys/a", {
        method: "PUT",
        body,
        headers: { "Content-Type": "text/plain", "Idempotency-Key": "once", ...headers },
      });
    expect((await put(await compressed("ü", "gzip"), { "Content-Encoding": "gzip" })).status).toBe(
      201,
    );
    expect((await put("ü", {})).headers.get("Idempotency-Replayed")).toBe("true");
    expect((await store.call("/t/keys/a")).text).toBe("ü");
  });

  it("may have the declared number of bytes after decoding, and not one more", async ({
    expect,
  }) => {
    const statusOf = async (sizeBytes: number) =>
      (await post(await compressed(bodyOf(sizeBytes), "gzip"), "gzip")).status;
    expect(await statusOf(BODY_BYTES_MAX)).toBe(200);
    expect(await statusOf(BODY_BYTES_MAX + 1)).toBe(413);
    expect(await statusOf(30_000_000)).toBe(413);
  });

  it("that is corrupt or truncated is rejected", async ({ expect }) => {
    const whole = await compressed(text, "gzip");
    const changed = whole.slice();
    changed[whole.length - 8] = 0;
    const longer = concatBytes([whole, whole]);
    for (const broken of [text, whole.slice(0, -1), whole.slice(0, 5), changed, longer]) {
      const answer = await post(broken, "gzip");
      expect([answer.status, answer.code]).toEqual([400, "bad_encoding"]);
    }
  });

  it("in another encoding is rejected with the supported encodings", async ({ expect }) => {
    for (const encoding of ["br", "zstd", "gzip, gzip", "constructor"]) {
      const answer = await post(text, encoding);
      expect([answer.status, answer.code]).toEqual([415, "unsupported_encoding"]);
      expect(answer.headers.get("Accept-Encoding")).toBe("gzip, deflate, identity");
    }
  });

  it("is decoded only as far as it is read, so that a small one cannot fill the memory", async ({
    expect,
  }) => {
    const bomb = await compressed("x".repeat(30_000_000), "gzip");
    const sliceBytes = 4096;
    let sent = 0;
    const body = new ReadableStream<Uint8Array>(
      {
        pull(controller) {
          controller.enqueue(bomb.subarray(sent * sliceBytes, (sent + 1) * sliceBytes));
          sent += 1;
        },
      },
      { highWaterMark: 0 },
    );
    const headers = { "Content-Encoding": "gzip" };
    const request = new Request("http://h/", { method: "POST", body, headers });
    const reader = decodedRequest(request)?.body?.getReader();
    let sizeBytes = 0;
    while (sizeBytes < 5_000_000) sizeBytes += (await reader?.read())?.value?.length ?? 0;
    await scheduler.wait(20);
    expect(sent * sliceBytes * 1032).toBeLessThan(15_000_000);
    await reader?.cancel();
  });
});
