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

it.for([1990, 2100])(
  "the date in a Retry-After counts from the response's Date, although that is in %i",
  async (year, { expect }) => {
    const at = (hour: number) => new Date(Date.UTC(year, 0, 1, hour)).toUTCString();
    const headers = { Date: at(1), "Retry-After": at(2) };
    const fetch = async () => new Response("Back soon", { status: 503, headers });
    const kv = createClient({ url: "http://kv.test", fetch });
    const { error } = await kv.request("GET /rate-limiting/policies");
    expect(error?.retryAfterMs).toBe(3_600_000);
  },
);
