import { describe, it } from "vitest";
import { servePageOr } from "./static-assets.ts";

const ASSETS = {
  fetch: async (request: Request) =>
    request.url.endsWith("/") ? new Response("page") : new Response("none", { status: 404 }),
};

async function answer(path: string, env: object, method = "GET"): Promise<string> {
  const request = new Request(`https://kv.example${path}`, { method });
  return (await servePageOr(() => new Response("API"), request, env)).text();
}

describe("the pages of the console", () => {
  it("take precedence over the API, which serves everything else", async ({ expect }) => {
    expect(await answer("/", { ASSETS })).toBe("page");
    expect(await answer("/llms.txt", { ASSETS: { fetch: async () => new Response("text") } })).toBe(
      "text",
    );
    expect(await answer("/", { ASSETS }, "POST")).toBe("API");
    expect(await answer("/leaderboard/", { ASSETS })).toBe("API");
  });

  it("leave /docs to the API where they are missing, as in a Worker with its own ASSETS", async ({
    expect,
  }) => {
    for (const env of [{}, { ASSETS }, { ASSETS: "a text" }]) {
      expect(await answer("/docs", env)).toBe("API");
    }
  });
});
