/** The code of "Data modeling" and of the recipe for live updates, as it stands on their pages, with concurrent callers. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, it } from "vitest";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const readExamples = (page: string) =>
  parseExamples(readFileSync(join(ROOT, "docs", page), "utf8")).map(({ code }) => code);

let miniflare: Miniflare;

beforeAll(async () => {
  // Only the declarations are needed here. The manual's own test runs the first Worker and the other statements.
  const forum = readExamples("guides/data-modeling.md")
    .slice(1)
    .join("\n")
    .match(/^(?:import|const key) [^\n]*|^(?:async )?function .*?^}/gms);
  const [worker] = readExamples("guides/data-modeling.md");
  const source = `${forum?.join("\n")}
    ${worker?.replace("export default app;", "")}
    const values = async (db, kind) => (await db.list({ prefix: key(kind) })).items.map(({ value }) => value);
    const functions = { signUp, addPost, deletePost, postsBy, vote, transfer, addCredits, addTags, values };
    app.post("/deliver", async (c) => {
      await onPayment(await c.req.json(), c.env);
      return c.json(await values(patterns(c.env).store("forum:acme"), "credits"));
    });
    export default app.post("/call", async (c) => {
      const [store, name, ...args] = await c.req.json();
      const db = patterns(c.env, { deadlineMs: 30_000 }).store(store);
      const result = await functions[name](db, ...args).catch((error) => error.code ?? error.name);
      return c.json(result === undefined ? "ok" : result);
    });`;
  const { code } = await transform(source, { loader: "ts" });
  const durableObjects = {
    SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
  };
  const script = await bundleSource(code, { dir: import.meta.dirname });
  miniflare = startMiniflare([{ ...moduleWorker(script), durableObjects }]);
});

afterAll(() => miniflare?.dispose());

const inParallel = <Result>(length: number, work: (index: number) => Promise<Result>) =>
  Promise.all(Array.from({ length }, (_, index) => work(index)));

/** Signs up the users `u0`, `u1`, … in a new store. Each call of the result is a request of its own. */
async function openForum(userCount: number) {
  const store = crypto.randomUUID();
  const call = async <Result = string | null>(name: string, ...args: unknown[]) => {
    const init = { method: "POST", body: JSON.stringify([store, name, ...args]) };
    return (await (await miniflare.dispatchFetch("http://app/call", init)).json()) as Result;
  };
  await inParallel(userCount, (index) => call("signUp", `u${index}`, `User ${index}`));
  return call;
}

describe("the forum", () => {
  it("gives a name to one of 30 sign-ups", async ({ expect }) => {
    const call = await openForum(0);
    const results = await inParallel(30, (index) =>
      call("signUp", `u${index}`, index % 2 ? "Zoë" : "ZOE\u0308"),
    );
    expect(results.filter((result) => result !== "name taken")).toEqual(["ok"]);
    expect(await call("values", "name")).toEqual([`u${results.indexOf("ok")}`]);
    expect(await call("values", "credits")).toEqual([100]);
  });

  it("counts all ten parallel votes of a user, once each", async ({ expect }) => {
    const call = await openForum(1);
    const posts = await inParallel(10, () => call("addPost", "u0", "Hello"));
    const voteForAll = () => inParallel(10, (index) => call("vote", "u0", posts[index]));
    expect(await voteForAll()).toEqual(Array(10).fill(true));
    expect(await voteForAll()).toEqual(Array(10).fill(false));
    expect(await call("vote", "u0", "missing")).toBe(false);
    expect(await call("values", "score")).toEqual(Array(10).fill(1));
  });

  it("keeps the total through 200 parallel transfers", async ({ expect }) => {
    const call = await openForum(5);
    const ledger = Array(5).fill(100);
    const results = await inParallel(200, async (index) => {
      const from = index % 5;
      const to = (from + 1 + (index % 4)) % 5;
      const amount = index === 100 ? 501 : 1 + ((index * 7) % 60);
      const result = await call("transfer", {
        id: `t${index}`,
        from: `u${from}`,
        to: `u${to}`,
        amount,
      });
      if (result === "ok") {
        ledger[from] -= amount;
        ledger[to] += amount;
      }
      return result;
    });
    const balances = await call<number[]>("values", "credits");
    expect(new Set(results)).toEqual(new Set(["ok", "out_of_range"]));
    expect(balances).toEqual(ledger);
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(500);
    expect(Math.min(...balances)).toBeGreaterThanOrEqual(0);
  });

  it.for<[what: string, fields: object, error: string]>([
    ["without an ID", { id: undefined }, "TypeError"],
    ["to oneself", { to: "u0" }, "RangeError"],
    ["to a missing account", { to: "nobody" }, "RangeError"],
    ["from a missing account", { from: "nobody" }, "out_of_range"],
    ["of a negative amount", { amount: -30 }, "RangeError"],
  ])("rejects a transfer %s", async ([, fields, error], { expect }) => {
    const call = await openForum(2);
    expect(await call("transfer", { id: "t", from: "u0", to: "u1", amount: 30, ...fields })).toBe(
      error,
    );
    expect(await call("values", "credits")).toEqual([100, 100]);
    expect(await call("values", "transfer")).toEqual([]);
  });

  const GIFT = { id: "t", from: "u0", to: "u1", amount: 100 };

  it("transfers once per ID", async ({ expect }) => {
    const call = await openForum(3);
    expect(await inParallel(3, () => call("transfer", GIFT))).toEqual(["ok", "ok", "ok"]);
    for (const other of [{ amount: 1 }, { from: "u2" }, { to: "u2" }, { to: "nobody" }]) {
      expect(await call("transfer", { ...GIFT, ...other })).toBe("RangeError");
    }
    expect(await call("values", "credits")).toEqual([0, 200, 100]);
  });

  const PAYMENT = { id: "p", userId: "u0", amount: 5 };

  it("credits a payment once, and keeps it if the user signs up later", async ({ expect }) => {
    const call = await openForum(0);
    expect(await inParallel(3, () => call("addCredits", PAYMENT))).toEqual(["ok", "ok", "ok"]);
    expect(await call("signUp", "u0", "Ann")).toBe("ok");
    expect(await call("signUp", "u0", "Unused name")).toBe("already signed up");
    expect(await call("values", "credits")).toEqual([105]);
  });

  it("credits a fractional amount, as 0.11.0's example did", async ({ expect }) => {
    const call = await openForum(1);
    expect(await call("addCredits", { ...PAYMENT, amount: 9.5 })).toBe("ok");
    expect(await call("values", "credits")).toEqual([109.5]);
  });

  it.for(Object.keys(PAYMENT))("rejects a payment without its %s", async (field, { expect }) => {
    const call = await openForum(1);
    for (const missing of [undefined, null, ""])
      expect(await call("addCredits", { ...PAYMENT, [field]: missing })).toBe("TypeError");
    expect(await call("values", "credits")).toEqual([100]);
  });

  it("credits each queued payment once, with or without an ID of its own", async ({ expect }) => {
    const deliveries = [["1-0"], ["2-0"], ["2-0"], ["3-0", "p"], ["redriven", "p"]];
    const balances = [];
    for (const [id, paymentId] of deliveries) {
      const body = JSON.stringify({ id, payload: { ...PAYMENT, id: paymentId } });
      const reply = await miniflare.dispatchFetch("http://app/deliver", { method: "POST", body });
      balances.push(await reply.json());
    }
    expect(balances.flat()).toEqual([5, 10, 10, 15, 15]);
  });

  it("deletes a post together with its index key", async ({ expect }) => {
    const call = await openForum(0);
    const [deleted, kept] = await inParallel(2, () => call("addPost", "ann", "Hello"));
    await call("deletePost", deleted);
    expect(await call("values", "post")).toMatchObject([{ id: kept }]);
    expect(await call("values", "by-author")).toEqual([kept]);
  });

  it("converts posts, and lists only one author's, newest first", async ({ expect }) => {
    type Page = { posts: unknown[]; cursor: string | null };
    const call = await openForum(0);
    const ids = await inParallel(21, () => call("addPost", "ann", "Hello"));
    for (const other of ["anna", "ann:secret"]) await call("addPost", other, "Hidden");
    expect(await call("addTags", await call("addTags"))).toBeNull();
    const first = await call<Page>("postsBy", "ann", null);
    const second = await call<Page>("postsBy", "ann", first.cursor);
    const newest = ids.toSorted().toReversed();
    expect([...first.posts, ...second.posts]).toMatchObject(newest.map((id) => ({ id, tags: [] })));
    expect([first.posts.length, second.cursor]).toEqual([20, null]);
  });
});
