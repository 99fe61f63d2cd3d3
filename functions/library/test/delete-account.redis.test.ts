/** @module Runs the recipe of `docs/recipes/delete-account.md` in workerd. */
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const APP = `import { patterns, patternsOf } from "../index.ts";
  import { bloomSstable } from "../../bloom-sstable/index.ts";
  import { coordinatorRing } from "../../coordinator-ring/index.ts";
  import { leaderboard } from "../../leaderboard/index.ts";
  import { sessionStore } from "../../session-store/index.ts";
  export { RingCoordinator, SstableStore, StreamMonitor } from "../../../durable-objects/index.ts";

  const OPTIONS = { deadlineMs: 30_000 };
  const chat = (id) => encodeURIComponent(id) + "/1";
  const exists = (read) => read.then((found) => found !== null, (error) => {
    if (!error.code.startsWith("no_such_")) throw error;
    return false;
  });
  const STEPS = {
    create: (kv, id) => Promise.all([
      kv.request("POST /session-store/sessions", { body: { userId: id } }),
      kv.store("user:" + id).set("plan", "pro"),
      kv.store("chats").set(chat(id), "hello"),
      kv.ring.set("profile:" + id, "Ann"),
      kv.leaderboard("arena", ARENA).submit(id, 1),
      kv.leaderboard("usage:" + id, ARENA).submit("tokens", 1),
      kv.topic("inbox:" + id).send("welcome"),
    ]),
    inspect: (kv, id) => Promise.all([
      kv.sessions(id).list().then(({ length }) => length > 0),
      exists(kv.store("user:" + id).get("plan")),
      exists(kv.store("chats").get(chat(id))),
      exists(kv.ring.get("profile:" + id)),
      exists(kv.leaderboard("arena").rank(id)),
      exists(kv.leaderboard("usage:" + id).top()),
      exists(kv.topic("inbox:" + id).stats()),
    ]),
    delete: (kv, id) => deleteAccount(kv, id).then(() => "deleted"),
    deleteWithoutTopics: (_, id, env) =>
      deleteAccount(patternsOf(bloomSstable, coordinatorRing, leaderboard, sessionStore)(env, OPTIONS), id),
    deleteUnescaped: async (kv, id) =>
      (await kv.request("DELETE /leaderboard/boards/{board}", { path: { board: "usage:" + id } })).error,
  };
  export default {
    async fetch(request, env) {
      const [step, id] = await request.json();
      return Response.json(await STEPS[step](patterns(env, OPTIONS), id, env).catch(String));
    },
  };`;

const [EVERYTHING, NOTHING] = [true, false].map((exists) => Array(7).fill(exists));

let worker: Miniflare;

beforeAll(async () => {
  const page = readFileSync(
    new URL("../../../docs/recipes/delete-account.md", import.meta.url),
    "utf8",
  );
  const recipe = parseExamples(page)[0]?.code ?? "";
  const source = recipe.replace("edge-kv-patterns", "../index.ts").replace("export ", "") + APP;
  const { code } = await transform(source, { loader: "ts" });
  const classes = ["RingCoordinator", "SstableStore", "StreamMonitor"];
  const app = {
    ...moduleWorker(await bundleSource(code, { dir: import.meta.dirname })),
    bindings: { ...inject("workerBindings"), INSTANCE: `accounts-${crypto.randomUUID()}` },
    additionalUnboundDurableObjects: classes.map((className) => ({ className, useSQLite: true })),
  };
  worker = startMiniflare([app], QUIET);
});

afterAll(() => worker?.dispose());

async function run(step: string, userId: string): Promise<unknown> {
  const init = { method: "POST", body: JSON.stringify([step, userId]) };
  return await (await worker.dispatchFetch("http://app/", init)).json();
}

it.for([
  ["from an identity provider", "auth0|62c1"],
  ["that looks escaped", "auth0=7C77"],
  ["whose names are shortened", "ü".repeat(60)],
] as const)("deletes only the account with an ID %s, and can be repeated", async ([, userId]) => {
  const neighbor = `${userId}/x`;
  for (const id of [userId, neighbor]) await run("create", id);
  expect(await run("inspect", userId)).toEqual(EVERYTHING);
  expect([await run("delete", userId), await run("delete", userId)]).toEqual([
    "deleted",
    "deleted",
  ]);
  expect(await run("inspect", userId)).toEqual(NOTHING);
  expect(await run("inspect", neighbor)).toEqual(EVERYTHING);
});

it("throws if a step fails", async () => {
  expect(await run("deleteWithoutTopics", "ann")).toContain("KvError: not_configured");
});

it("is told about `storedName` if it passes a name unescaped", async () => {
  expect(await run("deleteUnescaped", "auth0|62c1")).toMatchObject({
    code: "bad_name",
    detail: expect.stringContaining("await storedName(name)"),
  });
});
