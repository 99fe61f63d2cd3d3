import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { freeBases } from "../../../testing/processes/started-stack.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { hostWorker } from "./hosted-worker.ts";

/** Counts its requests in memory and in a Durable Object, and reports its clock. */
const WORKER = `
import { DurableObject } from "cloudflare:workers";
export class Counter extends DurableObject {
  count = 0;
  next() { this.count += 1; return this.count; }
}
let own = 0;
export default {
  async fetch(request, env) {
    own += 1;
    const shared = await env.COUNTER.get(env.COUNTER.idFromName("one")).next();
    return Response.json({ own, shared, name: env.NAME, now: Date.now() });
  },
};
`;

const OPTIONS = {
  compatibilityDate: "2026-10-23",
  durableObjects: { COUNTER: { className: "Counter", useSQLite: true } },
};

describe("a Worker in several isolates", () => {
  it("has separate memory, clocks and bindings, but shares its Durable Objects", async ({
    expect,
  }) => {
    const dir = createTempDir();
    writeFileSync(join(dir, "index.js"), WORKER);
    writeFileSync(join(dir, "options.json"), JSON.stringify(OPTIONS));
    const { port } = await freeBases();
    const isolates = [{ port, aheadMs: 60_000, bindings: { NAME: "b" } }];
    const worker = await hostWorker({
      bundleDir: dir,
      persistDir: join(dir, "state"),
      bindings: { NAME: "a" },
      isolates,
    });
    onTestFinished(() => worker.stop());
    const call = async (url: string) =>
      (await (await fetch(url)).json()) as {
        own: number;
        shared: number;
        name: string;
        now: number;
      };
    const other = `http://127.0.0.1:${port}`;
    const first = await call(worker.url);
    expect([first.own, first.shared, first.name]).toEqual([1, 1, "a"]);
    const second = await call(other);
    expect([second.own, second.shared, second.name]).toEqual([1, 2, "b"]);
    expect(second.now - first.now).toBeGreaterThanOrEqual(60_000);
    expect(await call(worker.url)).toMatchObject({ own: 2, shared: 3 });
  });
});
