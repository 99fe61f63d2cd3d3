/** The recipes for an outbox and for delayed jobs, as they stand on their pages, stopped after each step in turn. There is no Redis. */
import { describe, expect, it } from "vitest";
import { useRecipe } from "./use-recipe.ts";

const MINUTE_MS = 60_000;
const HOLD_MS = 10 * MINUTE_MS;
const DAY_MS = 86_400_000;

describe("Sell limited stock", () => {
  const { post, state, values, cronAfter } = useRecipe("limited-stock.md");
  const openSale = (stock: number) => post(`/set?key=stock&to=${stock}`);

  it.for([
    ["/buy?", ["batch", "batch", "email", "delete", 201]],
    ["/buy?mailDown", ["batch", "batch", "email", "batch", 201]],
    ["/cron?", ["list", "batch", "email", "delete", 200]],
    ["/cron?mailDown", ["list", "batch", "email", "batch", 200]],
  ] as const)("sells one ticket and emails it, wherever %s dies", async ([path, steps]) => {
    await openSale(steps.length);
    for (const [index, last] of steps.entries()) {
      const user = `user-${index}`;
      if (path.startsWith("/cron")) expect(await post(`/buy?user=${user}&mailDown`)).toBe(201);
      expect(await post(`${path}&user=${user}&steps=${index + 1}`)).toBe(last);
      expect(await post(`/buy?user=${user}`)).toBe(200);
      await cronAfter(MINUTE_MS);
      expect(await values("outbox:")).toEqual([]);
      await cronAfter(2 * DAY_MS);
      expect(await post(`/buy?user=${user}`)).toBe(200);
      const isRepeated = last === "email" && !path.includes("mailDown");
      expect((await state()).emailed.filter((to) => to === user)).toHaveLength(isRepeated ? 2 : 1);
    }
    expect(await values("order:")).toHaveLength(steps.length);
    expect(await values("stock")).toEqual([0]);
  });

  it("emails with the next trigger if the Worker dies after the sale, but respects a claim", async () => {
    await openSale(2);
    await post("/buy?user=unclaimed&steps=1");
    await post("/buy?user=claimed&steps=2");
    await post("/cron");
    expect((await state()).emailed).toEqual(["unclaimed"]);
  });

  it("sells and emails each ticket once, if a crowd clicks twice and triggers overlap", async () => {
    await openSale(10);
    const crowd = Array.from({ length: 40 }, (_, index) => `user-${index >> 1}`);
    const statuses = await Promise.all(crowd.map((user) => post(`/buy?user=${user}&mailDown`)));
    const buyers = crowd.filter((_, index) => statuses[index] === 201);
    await Promise.all(buyers.map(() => post("/cron")));
    expect(new Set(buyers).size).toBe(10);
    expect((await state()).emailed.toSorted()).toEqual(buyers.toSorted());
    expect(await values("stock")).toEqual([0]);
  });

  it("retries at most four emails a second", async () => {
    await openSale(6);
    for (let index = 0; index < 6; index += 1) await post(`/buy?user=user-${index}&mailDown`);
    await post("/cron");
    expect((await state()).emailedAtMs).toEqual([0, 250, 500, 750, 1_000, 1_250]);
  });

  it("moves on from emails that hang, but finishes them before the trigger ends", async () => {
    await openSale(3);
    for (const user of ["hangs-1", "hangs-2", "ann"]) await post(`/buy?user=${user}&mailDown`);
    await post("/cron");
    const { emailed, emailedAtMs } = await state();
    expect([emailed, emailedAtMs[0]]).toEqual([["ann", "hangs-1", "hangs-2"], 4_500]);
    expect(await values("outbox:")).toEqual([]);
  });

  it("reaches a row behind 50 stuck ones, with at most 20 emails per trigger", async () => {
    await openSale(51);
    await Promise.all(Array.from({ length: 50 }, (_, index) => post(`/buy?user=bounces-${index}`)));
    await post("/buy?user=ann&mailDown");
    for (const emailed of [[], [], ["ann"]]) {
      await cronAfter(MINUTE_MS);
      expect((await state()).emailed).toEqual(emailed);
    }
    expect(await values("outbox:")).toHaveLength(50);
  });
});

describe("Run a job later", () => {
  const { post, state, values, cronAfter } = useRecipe("delayed-jobs.md");
  const openConcert = (seats = 5) => post(`/set?key=seats&to=${seats}`);

  it("releases a hold once and on time, wherever the Worker dies", async () => {
    await openConcert();
    for (const [index, last] of ["list", "batch", "entry", "batch", "delete", 200].entries()) {
      expect(await post("/hold?user=ann&steps=1")).toBe("batch");
      expect(await post("/hold?user=ann")).toBe(200);
      await cronAfter(HOLD_MS - MINUTE_MS);
      expect(await values("seats")).toEqual([4]);
      expect(await cronAfter(MINUTE_MS, `?steps=${index + 1}`)).toBe(last);
      await post(`/advance?ms=${MINUTE_MS}`);
      await Promise.all([post("/cron"), post("/cron")]);
      expect(await post("/book?user=ann")).toBe(409);
      expect((await state()).items).toMatchObject([{ key: "seats", value: 5 }]);
    }
  });

  it("releases neither a newer hold nor a booked seat", async () => {
    await openConcert();
    await post("/hold?user=ann");
    expect(await cronAfter(HOLD_MS, "?steps=4")).toBe("batch");
    expect(await post("/hold?user=ann")).toBe(201);
    await cronAfter(MINUTE_MS);
    expect(await post("/book?user=ann&steps=2")).toBe("batch");
    await cronAfter(DAY_MS);
    expect([await post("/book?user=ann"), await post("/hold?user=ann")]).toEqual([200, 200]);
    expect([await values("seats"), await values("job:")]).toEqual([[4], []]);
  });

  it("cancels the jobs of booked seats, and releases 50 other holds with one trigger", async () => {
    await openConcert(55);
    const users = Array.from({ length: 55 }, (_, index) => `user-${index}`);
    await Promise.all(users.map((user) => post(`/hold?user=${user}`)));
    await Promise.all(users.slice(0, 5).map((user) => post(`/book?user=${user}`)));
    expect(await values("job:")).toHaveLength(50);
    await cronAfter(HOLD_MS);
    expect([await values("seats"), await values("job:")]).toEqual([[50], []]);
  });

  it.for([
    ["/book?user=ann&steps=1&meanwhile=/cron", "get", 0],
    ["/cron?steps=1&meanwhile=/book?user=ann", "list", 1],
    ["/cron?steps=3&meanwhile=/book?user=ann", "entry", 1],
  ] as const)("either books a seat or releases it in %s", async ([path, last, booked]) => {
    await openConcert();
    await post("/hold?user=ann");
    await post(`/advance?ms=${HOLD_MS}`);
    expect(await post(path)).toBe(last);
    await cronAfter(MINUTE_MS);
    expect(await values("booking:")).toHaveLength(booked);
    expect([await values("seats"), await values("job:")]).toEqual([[5 - booked], []]);
  });

  it("books and releases the holds of 0.10.0's recipe, whose IDs are not job keys", async () => {
    await openConcert(0);
    for (const userId of ["ann", "bob"]) {
      const holdId = crypto.randomUUID();
      const queued = JSON.stringify({ job: { userId, holdId }, attempts: 0 });
      await post(`/set?key=hold:${userId}&to="${holdId}"`);
      await post(`/set?key=job:${Date.now()}:${crypto.randomUUID()}&to=${queued}`);
    }
    expect(await post("/book?user=ann")).toBe(200);
    await cronAfter(HOLD_MS);
    expect([await values("seats"), await values("job:")]).toEqual([[1], []]);
  });

  it("sets a job aside and logs it, once it has crashed ten times", async () => {
    await openConcert();
    await post("/hold?user=ann");
    for (let attempt = 0; attempt < 10; attempt += 1) {
      expect(await cronAfter(DAY_MS, "?steps=3")).toBe("entry");
    }
    expect(await cronAfter(DAY_MS, "?steps=2")).toBe("batch");
    expect(await values("job:")).toEqual([]);
    expect(await values("failed:")).toMatchObject([{ userId: "ann" }]);
    expect((await state()).errors).toEqual([expect.stringContaining("failed:job:")]);
  });
});
