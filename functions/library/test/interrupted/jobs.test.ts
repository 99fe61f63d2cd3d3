/** The recipe for delayed jobs, as it stands on its page, stopped after each step in turn. There is no Redis. */
import { describe, expect, it } from "vitest";
import { useRecipe } from "./use-recipe.ts";

const MINUTE_MS = 60_000;
const HOLD_MS = 10 * MINUTE_MS;
const DAY_MS = 86_400_000;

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
