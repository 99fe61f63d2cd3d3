import { beforeAll, describe, expect, inject, it } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import { useTestNodes } from "../../../../local/testing/stores/use-test-stores.ts";
import { LIMITS } from "../../../../shared/limits.ts";

/**
 * The service with the Free plan's limit on a request's subrequests. `/most` returns the highest count so far. Its Durable
 * Objects are far from Redis, so that requests must wait for a new ring or quorum.
 */
const SOURCE = `import { AsyncLocalStorage } from "node:async_hooks";
  import service from "./functions/index.ts";
  export * from "./functions/index.ts";
  const [requests, send] = [new AsyncLocalStorage(), fetch];
  let most = 0;
  globalThis.fetch = async (...args) => {
    const request = requests.getStore();
    if (request === undefined) await scheduler.wait(200);
    else most = Math.max(most, ++request.sent);
    if (request?.sent > 50) throw new Error("Too many subrequests.");
    return await send(...args);
  };
  export default {
    fetch: (...args) =>
      args[0].url.endsWith("/most") ? Response.json(most) : requests.run({ sent: 0 }, service.fetch, ...args),
  };`;

const NODES = ["a", "b", "c"];
const nodes = useTestNodes(NODES);
let url: string;

beforeAll(async () => {
  const voters = NODES.map((id) => ({ id, ...nodes.databases.get(id), role: "voter" }));
  const worker = {
    ...moduleWorker(await bundleSource(SOURCE, { dir: ROOT })),
    bindings: { ...inject("workerBindings"), REDIS_NODES: JSON.stringify(voters) },
    durableObjects: {
      QUORUM_KEEPER: { className: "QuorumKeeper", useSQLite: true },
      RING_COORDINATOR: { className: "RingCoordinator", useSQLite: true },
    },
  };
  const miniflare = startMiniflare([worker], QUIET);
  url = (await miniflare.ready).origin;
  return () => miniflare.dispose();
}, 180_000);

describe.for(["quorum-consistency", "coordinator-ring"])(
  "mset of %s on the Free plan",
  { timeout: 60_000, concurrent: false },
  (pattern) => {
    /** Returns the distinct statuses. */
    async function mset(prefix: string, ifAbsent: boolean): Promise<number[]> {
      const items = Array.from({ length: LIMITS.msetKeys }, (_, at) => ({
        key: `${prefix}${at}`,
        valueBase64: "MQ==",
      }));
      const response = await fetch(`${url}/${pattern}/mset`, {
        method: "POST",
        headers: {
          Authorization: `Bearer ${inject("apiKey")}`,
          "Content-Type": "application/json",
          "Idempotency-Key": crypto.randomUUID(),
          "Kv-Deadline-Ms": "10000",
        },
        body: JSON.stringify({ items, ifAbsent }),
      });
      const body = (await response.json()) as { items: { status: number }[] };
      const most = await (await fetch(`${url}/most`)).json();
      expect(most).toBeLessThanOrEqual(50);
      return [...new Set(body.items.map(({ status }) => status))];
    }

    it("waits for the nodes to be set up, and loads its scripts", async () => {
      expect(await mset("first", false)).toEqual([201]);
      expect(await mset("first", true)).toEqual([412]);
    });

    it("works while a node is down", async ({ onTestFinished }) => {
      onTestFinished(() => void nodes.faults.clear());
      nodes.faults.add({ target: "a", kind: "refuse" });
      expect(await mset("missed", true)).toEqual([201]);
      expect(await mset("later", true)).toEqual([201]);
      // The ring may have no leader until it has copied the missed keys.
      if (pattern === "coordinator-ring") return;
      nodes.faults.clear();
      nodes.faults.add({ target: "b", kind: "refuse" });
      expect(await mset("missed", true)).toEqual([412]);
    });
  },
);
