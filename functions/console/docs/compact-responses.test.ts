import { describe, it } from "vitest";
import { createApp } from "../../app.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { withCompactResponses } from "./compact-responses.ts";

const CONTEXT = { waitUntil: () => undefined, passThroughOnException: () => undefined, props: {} };

describe("the document of the API reference", () => {
  it("has no references, lists each error's codes on one line, and offers text for a raw value", async ({
    expect,
  }) => {
    const app = createApp(createDepsFor());
    const env = { INSTANCE: "test" } as Env;
    const reply = await app.request("/openapi.json", {}, env, CONTEXT as never);
    const { paths } = withCompactResponses(JSON.parse(await reply.text()));
    expect(JSON.stringify(paths)).not.toContain('"$ref"');
    const { responses } = paths["/leaderboard/boards/{board}"]?.["put"] ?? {};
    expect(responses?.["409"]).toEqual({ description: "Conflict `board_differs` `not_in_time`" });
    expect(Object.keys(responses?.["201"]?.content ?? {})).toEqual(["application/json"]);
    const { requestBody } = paths["/coordinator-ring/keys/{key}"]?.["put"] ?? {};
    expect(Object.keys(requestBody?.content ?? {})).toEqual(["text/plain", "*/*"]);
  });
});
