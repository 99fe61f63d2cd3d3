import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";

const URL_OF_SERVICE = "https://kv.test";

/** JSON that `JSON.parse` or Lua's cjson would change. */
const VALUES = [
  "12345678901234567890",
  "-0.10000000000000000555",
  '{"price":1.50,"zero":-0,"tiny":1E-7}',
  '[[],{},[null],{"__proto__":{"id":9007199254740993}}]',
  '"\\ud800 \\u0000 / é"',
  `${"[".repeat(100)}9007199254740993${"]".repeat(100)}`,
];

async function call(method: string, path: string, body?: string, headers = {}): Promise<Response> {
  const reply = await exports.default.fetch(URL_OF_SERVICE + path, {
    method,
    headers: {
      Authorization: `Bearer ${inject("apiKey")}`,
      "Content-Type": "application/json",
      Origin: URL_OF_SERVICE,
      ...headers,
    },
    ...(body === undefined ? {} : { body }),
  });
  if (reply.ok) return reply;
  throw new Error(`${method} ${path}: ${reply.status} ${await reply.text()}`);
}

const textOf = async (...asked: Parameters<typeof call>) => (await call(...asked)).text();

/** Each way in which a caller's JSON is stored and read back. Each function returns the text that it read. */
const WAYS: Readonly<Record<string, (value: string, name: string) => Promise<string[]>>> = {
  async "a session"(value, name) {
    const signIn = (body: string, headers = {}) =>
      call("POST", "/session-store/sessions", body, headers);
    const cookieOf = (reply: Response) => ({
      Cookie: reply.headers.getSetCookie()[0]?.split(";")[0] ?? "",
    });
    const guest = cookieOf(await signIn(`{"userId":"${name}","guest":true,"data":{"a":${value}}}`));
    await call("PATCH", "/session-store/session", `{"set":{"b":${value}}}`, guest);
    const ann = cookieOf(
      await signIn(`{"userId":"ann-${name}","adopt":true,"data":{"c":${value}}}`, guest),
    );
    return [await textOf("GET", "/session-store/session", undefined, ann)];
  },
  async "a leaderboard"(value, name) {
    const board = `/leaderboard/boards/${name}`;
    await call("PUT", board, '{"order":"desc","mode":"best","tie":"member"}');
    const score = (member: string) => `{"member":"${member}","score":1,"metadata":${value}}`;
    await call("POST", `${board}/scores`, score("a"));
    await call("POST", `${board}/scores/batch`, `{"scores":[${score("b")}]}`);
    await call("PATCH", `${board}/members/b`, `{"metadata":${value}}`);
    const replies = await Promise.all([
      textOf("GET", `${board}/top`),
      textOf("GET", `${board}/range`),
      textOf("GET", `${board}/members/a/around`),
    ]);
    await call("DELETE", board);
    return replies;
  },
  async "a topic"(value, name) {
    const topic = `/line-streams/topics/${name}`;
    const group = `${topic}/groups/g`;
    const read = async (waitMs = 20_000) => {
      const body = JSON.stringify({ consumer: "c", max: 9, waitMs });
      const text = await textOf("POST", `${group}/poll`, body);
      return { text, receipts: [...text.matchAll(/"receipt":"([^"]+)"/g)].map(([, one]) => one) };
    };
    await call("PUT", topic, '{"partitions":1}');
    await call(
      "PUT",
      group,
      '{"from":"earliest","visibilityMs":60000,"maxDeliveries":1,"ordered":false}',
    );
    await call("POST", `${topic}/messages`, `{"payload":${value},"delayMs":1}`);
    const first = await read();
    await call("POST", `${group}/nack`, JSON.stringify({ receipts: first.receipts }));
    // This poll must not wait: the fetch that ends an empty wait has only a second, whatever the deadline.
    await read(0);
    const letters = await textOf("GET", `${group}/dead-letters`);
    await call("POST", `${group}/dead-letters/redrive`, "{}");
    const again = await read();
    await call("DELETE", topic);
    return [first.text, letters, again.text];
  },
  async "cache-aside"(value, name) {
    const path = `/cache-aside/items/${name}`;
    await call("PUT", path, value);
    const one = await textOf("GET", path);
    const many = await textOf("POST", "/cache-aside/mget", `{"ids":["${name}"]}`);
    await call("DELETE", path);
    return [one, many];
  },
};

describe("a caller's JSON", () => {
  for (const [way, send] of Object.entries(WAYS)) {
    it(`comes back from ${way} as it was written`, async ({ expect }) => {
      for (const value of VALUES) {
        const name = `json-${crypto.randomUUID()}`;
        for (const reply of await send(value, name)) expect(reply).toContain(value);
      }
    });
  }
});
