/** Runs the real Worker. `edge-kv-patterns exec` provides a Redis and a Postgres that only this run uses. */
import { createTestApp } from "edge-kv-patterns/testing";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { database } from "./database.ts";

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

const { DATABASE_URL = "" } = process.env;
const app = createTestApp();
const sql = database({ DATABASE_URL });
let url = "";

beforeAll(async () => {
  url = (await app.listen()).url.origin;
  expect(await page()).toContain("Teapot");
});

afterAll(() => app.close());

let visitors = 0;

/** A visitor with their own IP address and two mugs in the cart. The function submits a form and returns the status. */
async function visitor() {
  const headers = { Origin: url, Cookie: "", "CF-Connecting-IP": `192.0.2.${++visitors}` };
  const post = async (path: string, body: string) => {
    const reply = await fetch(url + path, { method: "POST", headers, body, redirect: "manual" });
    headers.Cookie = reply.headers.getSetCookie()[0]?.split(";")[0] ?? headers.Cookie;
    await reply.text();
    return reply.status;
  };
  await post("/cart", "sku=mug&quantity=2");
  return post;
}

const page = async () => (await fetch(url)).text();

/** Returns all invoices, once the consumer has drained the topic. */
async function invoices() {
  expect(await app.drain("orders", { timeoutMs: 50_000 })).toEqual([]);
  return await sql`SELECT number, customer, cents::integer FROM invoices ORDER BY number`;
}

it("counts an order once, however often it is sent", async () => {
  const post = await visitor();
  const order = () => post("/orders", "id=a&customer=Ann&cents=2400");
  expect(await Promise.all([order(), order(), order()])).toContain(303);
  expect(await order()).toBe(303);
  expect(await post("/orders", "id=b&customer=Ann&cents=2400")).toBe(409);
  const ofAnn = (await invoices()).filter(({ customer }) => customer === "Ann");
  expect(ofAnn).toMatchObject([{ cents: 2400 }]);
  expect(await page()).toContain("Ann <b>€24.00</b>");
});

it("accepts an identical order later, but ignores a repeat of the last form", async () => {
  const post = await visitor();
  for (const id of ["a", "b"]) {
    expect(await post("/orders", `id=${id}&customer=Eve&cents=2400`)).toBe(303);
    await post("/cart", "sku=mug&quantity=2");
  }
  await post("/orders", "id=b&customer=Eve&cents=2400");
  expect((await invoices()).filter(({ customer }) => customer === "Eve")).toHaveLength(2);
});

it("numbers invoices without gaps, even when messages are duplicated", async () => {
  const messages = [..."aabbccddee"].map((id) => ({
    payload: { id, customer: "Bob", lines: [], cents: 100 },
  }));
  await app.kv.topic("orders").sendAll(messages);
  const numbers = (await invoices()).map(({ number }) => number);
  expect(numbers).toEqual(numbers.map((_, index) => index + 1));
  expect(await page()).toContain("Bob <b>€5.00</b>");
});

it("rejects an order if the price has changed since the visitor saw it", async () => {
  const post = await visitor();
  const setPrice = async (cents: number) => {
    await sql`UPDATE products SET cents = ${cents} WHERE sku = 'mug'`;
    await app.kv.forget("products");
  };
  await setPrice(1300);
  expect(await post("/orders", "id=a&customer=Cy&cents=2400")).toBe(409);
  await setPrice(1200);
  expect(await post("/orders", "id=a&customer=Cy&cents=2400")).toBe(303);
});

it("limits each visitor", async () => {
  expect((await fetch(url)).headers.get("RateLimit")).toContain('"visitor"');
});

it.for([
  ["/cart", "sku=car&quantity=1", 404],
  ["/cart", "sku=mug&quantity=1.5", 400],
  ["/cart", "sku=mug&quantity=999", 422],
  ["/orders", "customer=Di&cents=2400", 400],
  ["/orders", "id=a&customer=Di%00&cents=2400", 400],
  ["/orders", "id=a&customer=Di&cents=1", 409],
] as const)("rejects %s %s with %i", async ([path, form, status]) => {
  const post = await visitor();
  expect(await post(path, form)).toBe(status);
});
