import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { describe, it, onTestFinished } from "vitest";

const CLIENT = fileURLToPath(new URL("../index.ts", import.meta.url));

/** Reads with the client, by the global `fetch` and by one of its own. */
const WORKER = `
  import { createClient } from ${JSON.stringify(CLIENT)};
  export default {
    async fetch(_, { URL: url }) {
      const own = (url, init) => fetch(new Request(url, init));
      const clients = [createClient({ url }), createClient({ url, fetch: own })];
      const answers = await Promise.all(clients.map((kv) => kv.request("GET /health/live")));
      return Response.json(answers.map(({ data, error }) => data ?? error));
    },
  };
`;

async function service() {
  const asked: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    asked.push(request.headers);
    response.end('{"status":"live"}');
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

describe("a Worker with the client", () => {
  for (const [compatibilityDate, cacheControl] of [
    // Its `fetch` throws on the option `cache`.
    ["2023-01-01", undefined],
    ["2026-10-23", "no-cache"],
  ] as const) {
    it(`reads past caches with the compatibility date ${compatibilityDate}`, async ({ expect }) => {
      const { url, asked } = await service();
      const { outputFiles } = await build({
        stdin: { contents: WORKER, resolveDir: "." },
        bundle: true,
        write: false,
        format: "esm",
      });
      const contents = outputFiles[0]?.text ?? "";
      const module = { type: "ESModule", path: "index.js", contents } as const;
      const options = { name: "app", modules: [module], compatibilityDate, bindings: { URL: url } };
      const worker = new Miniflare(convertV4MiniflareOptions({ workers: [options], cf: false }));
      onTestFinished(() => worker.dispose());
      const answer = await worker.dispatchFetch("http://x");
      expect(await answer.json()).toEqual([{ status: "live" }, { status: "live" }]);
      expect(new Set(asked.map((headers) => headers["cache-control"]))).toEqual(
        new Set([cacheControl]),
      );
    });
  }
});
