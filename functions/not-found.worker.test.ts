import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import { PATTERNS } from "../shared/patterns.ts";
import { createTestService } from "./http/test/app-fixture.ts";
import { leaderboard } from "./leaderboard/index.ts";
import { tooling } from "./tooling/index.ts";

const { call } = createTestService({ env, key: inject("apiKey") });
const detailOf = async (path: string) => ((await call(path)).json() as { detail: string }).detail;

describe("the 404 for an unknown path", () => {
  const patternsIn = (text: string) =>
    PATTERNS.map(({ id }) => id).filter((id) => text.includes(`/${id}`));

  it.for(PATTERNS)(
    "lists the main routes of $id, below that pattern",
    async ({ id }, { expect }) => {
      for (const path of [`/${id}`, `/${id}/`, `/${id}/guess`]) {
        const detail = await detailOf(path);
        expect(detail).toMatch(new RegExp(`Main routes:.* (?:PUT|POST) /${id}/`));
        expect(patternsIn(detail)).toEqual([id]);
        expect(detail).not.toMatch(/guess|bootstrap|stats|health/);
      }
    },
  );

  it("lists them after a specific hint too", async ({ expect }) => {
    expect(await detailOf("/leaderboard/boards//top")).toContain("variable empty? Main routes");
  });

  it("otherwise lists the patterns and the health routes", async ({ expect }) => {
    for (const path of ["/health", "/leaderboards", "/keys/a"]) {
      const detail = await detailOf(path);
      expect(patternsIn(detail)).toHaveLength(PATTERNS.length);
      expect(detail).toContain("GET /health/live, GET /health/ready.");
    }
  });

  it("lists only what an app has mounted", async ({ expect }) => {
    const app = new Hono()
      .route("/game", leaderboard())
      .route("/_kv", tooling({ patterns: [leaderboard] }));
    const headers = { Authorization: `Bearer ${inject("apiKey")}` };
    const read = async (path: string) => (await app.request(path, { headers }, env)).text();
    expect(await read("/game")).toMatch(/Main routes: PUT \/boards.* relative to the mount point/);
    expect(await read("/_kv/leaderboard")).toContain("POST /leaderboard/boards/{board}/scores");
    for (const path of ["/_kv/guess", "/_kv/cache-aside"]) {
      const text = await read(path);
      expect(patternsIn(text)).toEqual(["leaderboard"]);
      expect(text).not.toMatch(/health|\/docs/i);
    }
  });
});
