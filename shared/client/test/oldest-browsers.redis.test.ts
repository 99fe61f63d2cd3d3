import { fileURLToPath } from "node:url";
import { createContext, runInContext } from "node:vm";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import type * as Module from "../index.ts";

/** The browsers listed in docs/service.md. `lib` in tsconfig.json is no newer than what they support. */
const OLDEST = ["safari15.4", "ios15.4", "chrome100", "edge100", "firefox100", "node20"];

let workers: WorkerProcesses;
beforeAll(async () => {
  workers = await startWorkerProcesses(inject("workerBindings"), [{}]);
});
afterAll(() => workers?.stop());

async function bundled(target: string | string[]): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL("../index.ts", import.meta.url))],
    bundle: true,
    write: false,
    target,
    format: "iife",
    globalName: "client",
  });
  return outputFiles[0]?.text ?? "";
}

/** The globals that the client may use on a page without HTTPS in such a browser. */
function oldWebApis() {
  const { fetch, setTimeout, clearTimeout, performance, console } = globalThis;
  class OldUrl extends URL {
    static override readonly canParse = undefined as never;
    static override readonly parse = undefined as never;
  }
  class OldResponse extends Response {
    static override readonly json = undefined as never;
  }
  const crypto = {
    getRandomValues: (array: Uint8Array<ArrayBuffer>) => globalThis.crypto.getRandomValues(array),
  };
  return {
    fetch,
    setTimeout,
    clearTimeout,
    performance,
    console,
    crypto,
    AbortController,
    Request,
    Response: OldResponse,
    TextEncoder,
    URL: OldUrl,
    URLSearchParams,
  };
}

describe("the client in the oldest browsers", () => {
  it("uses no syntax that they do not support", async ({ expect }) => {
    expect(await bundled(OLDEST)).toBe(await bundled("esnext"));
  });

  it("calls, locks, consumes and caches without any newer API", async ({ expect }) => {
    const realm = createContext(oldWebApis());
    runInContext(await bundled("esnext"), realm);
    const { createClient } = runInContext("client", realm) as typeof Module;
    const kv = createClient({ url: workers.urls[0], key: inject("apiKey") });
    const name = `old-${crypto.randomUUID()}`;
    const group = { topic: name, group: "g" };
    await kv.request("PUT /line-streams/topics/{topic}/groups/{group}", {
      path: group,
      body: { from: "earliest", visibilityMs: 30_000, maxDeliveries: 5 },
    });
    const { error } = await kv.request("POST /line-streams/topics/{topic}/messages", {
      path: group,
      body: { payload: "sent" },
    });
    expect(error).toBeUndefined();
    const stop = new AbortController();
    const seen: unknown[] = [];
    await kv
      .topic(group.topic)
      .group(group.group)
      .consume(
        async ({ payload }) => {
          seen.push(payload);
          stop.abort();
        },
        { signal: stop.signal },
      );
    seen.push(await kv.lock(name, async ({ fence }) => fence > 0));
    seen.push(await kv.cached(name, async () => "loaded"));
    expect(seen).toEqual(["sent", true, "loaded"]);
  });
});
