import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { describe, it, onTestFinished, vi } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { targetFetch } from "../../command-support/target-fetch.ts";
import { findTarget } from "./find-target.ts";

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

describe("a mount that cannot be reached", () => {
  it("behind Cloudflare Access needs a service token", async ({ expect }) => {
    const url = await serve(({ headers }, response) => {
      if (headers["cf-access-client-id"] !== "id" || headers["cf-access-client-secret"] !== "good")
        return void response.writeHead(302, { Location: "/cdn-cgi/access/login" }).end();
      response.writeHead(200, { "Kv-Request-Id": "1", "Content-Type": "application/json" });
      response.end('{"patterns":["leaderboard"]}');
    });
    onTestFinished(() => void vi.unstubAllEnvs());
    const withSecret = (secret: string) => {
      vi.stubEnv("CLOUDFLARE_ACCESS_CLIENT_ID", "id");
      vi.stubEnv("CLOUDFLARE_ACCESS_CLIENT_SECRET", secret);
      return findTarget({ url, key: "key" });
    };
    await expect(withSecret("")).rejects.toThrow(
      /behind Cloudflare Access\. Create a service token/,
    );
    await expect(withSecret("bad")).rejects.toThrow("rejected the service token");
    expect(await withSecret("good")).toMatchObject({ patterns: ["leaderboard"] });
  });

  it.for([
    { advice: "Bot Fight Mode", status: 403, headers: { "cf-mitigated": "challenge" }, body: "" },
    { advice: "midnight UTC", status: 429, headers: {}, body: "error code: 1027" },
  ])(
    "because the edge refuses is explained, also in the middle of a command: $advice",
    async ({ advice, status, headers, body }, { expect }) => {
      const url = await serve((_, response) => response.writeHead(status, headers).end(body));
      const message = expect.stringContaining(advice);
      await expect(findTarget({ url, key: "key" })).rejects.toMatchObject({
        reason: "blocked",
        message,
      });
      const { request } = createClient({ url, key: "key", fetch: targetFetch, deadlineMs: 10_000 });
      expect((await request("GET /health/ready")).error).toMatchObject({
        retryable: false,
        detail: message,
      });
    },
  );

  it("because of one error page is probed again", async ({ expect }) => {
    let requests = 0;
    const url = await serve((_, response) => {
      if (++requests === 1) return void response.writeHead(522).end();
      response.writeHead(200, { "Kv-Request-Id": "1", "Content-Type": "application/json" });
      response.end('{"patterns":[]}');
    });
    expect(await findTarget({ url, key: "key" })).toMatchObject({ url: `${url}/_kv` });
  });

  it("behind a single-page app is blamed on run_worker_first", async ({ expect }) => {
    const url = await serve((_, response) => response.setHeader("Content-Type", "text/html").end());
    await expect(findTarget({ url, key: "key" })).rejects.toThrow(/run_worker_first.*"\/_kv\/\*"/);
  });

  it("behind Wrangler's own certificate is blamed on that", async ({ expect }) => {
    const worker = { modules: true, script: "export default {}" };
    const runtime = new Miniflare(convertV4MiniflareOptions({ ...worker, https: true, cf: false }));
    onTestFinished(() => runtime.dispose());
    const url = (await runtime.ready).origin;
    await expect(findTarget({ url, key: "key" })).rejects.toThrow(
      /certificate.*NODE_EXTRA_CA_CERTS/,
    );
  });
});
