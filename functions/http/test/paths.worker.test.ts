import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createTestService } from "./app-fixture.ts";

const { call } = createTestService({ env, key: inject("apiKey") });

const detailOf = async (path: string, method = "GET") => {
  const answer = await call(path, { method });
  if (answer.code !== "no_such_endpoint") throw new Error(`${path}: ${answer.code}`);
  return (answer.json() as { detail: string }).detail;
};

describe("a path with an extra slash", () => {
  it("is served if the slash cannot mark a missing parameter", async ({ expect }) => {
    for (const path of ["http://shell.test//health/live", "/health/live/", "/docs/"]) {
      expect([path, (await call(path)).status]).toEqual([path, 200]);
      expect([path, (await call(path, { method: "HEAD" })).status]).toEqual([path, 200]);
    }
    const preflight = { "Access-Control-Request-Method": "GET" };
    const answer = await call("/health/live/", { method: "OPTIONS", headers: preflight });
    expect(answer.status).toBe(204);
  });

  it("is rejected if a parameter may be missing, or a key may end with the slash", async ({
    expect,
  }) => {
    for (const [method, path, detail] of [
      ["GET", "/leaderboard/boards//top", "{board} is missing in /leaderboard/boards/{board}/top."],
      ["DELETE", "/session-store/sessions/", "{publicId} is missing in"],
      ["PUT", "/coordinator-ring/keys/a/", "encode a slash inside {key} as %2F"],
      ["PUT", "/coordinator-ring/keys//a", "encode a slash inside {key} as %2F"],
      ["GET", "/leaderboard//boards/arena/top", "GET /docs"],
    ] as const) {
      expect([path, await detailOf(path, method)]).toEqual([path, expect.stringContaining(detail)]);
    }
  });
});

describe("a path that no endpoint has", () => {
  it("is rejected with a pointer to the documentation", async ({ expect }) => {
    for (const path of [
      "/",
      "/favicon.ico",
      "/leaderbord/boards/arena/top",
      "/a/b/c/d/e/f/g",
      "/%ff",
    ]) {
      expect([path, await detailOf(path)]).toEqual([path, expect.stringContaining("GET /docs")]);
    }
  });
});
