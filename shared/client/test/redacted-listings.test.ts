import { expect, it } from "vitest";
import { createClient } from "../index.ts";

const entries = [{ id: "0-1-0", partition: 0, key: null, payload: null, redacted: true }];
const page = { messages: entries, deadLetters: entries, cursor: null };
const kv = createClient({
  url: "https://kv.example.com",
  key: "reader",
  fetch: async () => Response.json(page, { headers: { "Kv-Request-Id": "1" } }),
});
const topic = kv.topic("orders");
const group = topic.group("mails");

it.for([
  ["delayed", () => topic.delayed()],
  ["retained", () => topic.retained()],
  ["waiting", () => group.waiting()],
  ["inFlight", () => group.inFlight()],
  ["deadLetters", () => group.deadLetters()],
] as const)("%s throws instead of returning null for a hidden payload", async ([, list]) => {
  await expect(async () => await list()).rejects.toMatchObject({ code: "missing_scope" });
});
