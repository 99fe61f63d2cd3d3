import { it } from "vitest";
import { createClient } from "../index.ts";

it("a call does not retry before the date in a proxy's Retry-After", async ({ expect }) => {
  let requests = 0;
  const fetch = async () => {
    requests += 1;
    const headers = { "Retry-After": "Fri, 01 Jan 2100 00:00:00 GMT" };
    return new Response("Slow down", { status: 429, headers });
  };
  const kv = createClient({ url: "http://kv.test", fetch });
  const { error } = await kv.request("GET /rate-limiting/policies");
  expect([error?.code, requests]).toEqual(["not_the_service", 1]);
});
