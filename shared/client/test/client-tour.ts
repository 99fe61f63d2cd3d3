/** @module A Node program that calls the patterns through the client. The comment after each `console.log` is its output. */

export const CLIENT_TOUR = `import { createClient, KvError } from "edge-kv-patterns/client";

const kv = createClient({ url: process.env.URL, key: process.env.KEY });

const arena = kv.leaderboard("arena", { mode: "increment" });
await arena.submit("ada", 4200, { idempotencyKey: "match-1" });
for await (const entry of arena.top()) console.log(entry); // { rank: 1, member: 'ada', score: 4200 }
console.log(await arena.rank("bob")); // null

const api = kv.limiter({ name: "api", algorithm: "gcra", limit: 100, windowMs: 60_000, burst: 20, onError: "open" });
const { allowed, retryAfterMs } = await api.check("customer-7");
console.log(allowed, retryAfterMs); // true 0

await kv.lock("invoices", async (held) => {
  const number = await kv.ring.update("last-invoice", (last) => Number(last) + 1, { held });
  console.log(number, held.signal.aborted); // 1 false
});

const total = await kv.lock("invoices", (held) => held.lock("ledger", () => 42));
console.log(total); // 42

const orders = kv.topic("orders", { retentionMs: 86_400_000 });
await orders.send({ order: 1 }, { key: "customer-7" });

const mails = orders.group("mails", { maxDeliveries: 5 });
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
await mails.consume(async ({ payload }) => {
  console.log("mailing", payload); // mailing { order: 1 }
  stop.abort();
}, { parallel: 10, signal: stop.signal });

const prices = new Map([["mug", 12]]); // your database
const price = () => kv.cached("price-mug", async () => prices.get("mug"));
console.log(await price()); // 12

prices.set("mug", 15);
await kv.forget("price-mug");
console.log(await price()); // 15

await kv.ring.set("settings", { theme: "dark" }, { ttlMs: 60_000 });
console.log(await kv.ring.get("settings")); // { theme: 'dark' }
console.log(await kv.quorum.update("visits", (count) => Number(count) + 1)); // 1

const chats = kv.store<{ title: string }>("chats");
await chats.set("ann:1", { title: "Recipes" });
await chats.set("ann:2", { title: "Travel" });
console.log(await chats.getMany(["ann:1", "ann:9"])); // [ { title: 'Recipes' }, null ]

const page = await chats.list({ prefix: "ann:", reverse: true, limit: 1 }); // one page, with a cursor
console.log(page.items[0]?.value.title); // Travel

const titles = [];
for await (const { value } of chats.list({ prefix: "ann:" })) titles.push(value.title); // all pages
console.log(titles.length); // 2

const logins = kv.store("logins");
console.log(await logins.increment("ann", { ttlMs: 60_000 })); // 1
console.log(await logins.increment("ann", { by: 2, ttlMs: 60_000 })); // 3

const stock = kv.store("stock");
const { version } = await stock.set("cellar", 10);
await stock.batch([
  { put: { key: "cellar", value: 7, ifVersion: version } },
  { put: { key: "shop", value: 3, ifAbsent: true } },
], { idempotencyKey: "delivery-1" });
console.log(await stock.get("shop")); // 3

const watched = new AbortController();
await kv.ring.set("watched:flags", { beta: true });
await kv.ring.watch("watched:flags", (flags) => {
  console.log(flags); // { beta: true }
  watched.abort();
}, { signal: watched.signal });

console.log(await kv.sessions("ada").endAll()); // { ended: 0 }

try {
  await arena.submit("ada", 0.5);
} catch (error) {
  if (error instanceof KvError) console.log(error.code, error.outcome); // score_range not_applied
}

const { data, error } = await kv.request("GET /leaderboard/boards", { query: { prefix: "arena" } });
console.log(error ? error.detail : data.boards); // [ { board: 'arena' } ]
`;
