import { expect, it } from "vitest";
import { runToEnd } from "./run-to-end.ts";
import { runWithTimeout } from "./watchdog.ts";

const down = new Error("down");
const fail = () => Promise.reject(down);
const respond = async (status: number) => new Response("body", { status });

it.for<[string, () => unknown, unknown]>([
  ["an error", () => down, down],
  ["an array of promises", () => [Promise.resolve(), fail(), Promise.reject(new Error("2"))], down],
  ["nested arrays of promises", () => [[1], Promise.resolve([fail()])], down],
  ["allSettled", () => Promise.allSettled([1, fail()]), down],
  ["allSettled with only rejections", () => Promise.allSettled([fail(), fail()]), down],
  [
    "allSettled with a plain reason",
    () => Promise.allSettled([Promise.reject({ a: 1 })]),
    { a: 1 },
  ],
  ["allSettled without a reason", () => Promise.allSettled([Promise.reject()]), undefined],
  ["allSettled with a text as a reason", () => Promise.allSettled([1, Promise.reject("no")]), "no"],
  ["allSettled within all", () => Promise.all([Promise.allSettled([fail()])]), down],
  [
    "allSettled of responses",
    () => Promise.allSettled([respond(200), respond(503)]),
    new Error("The handler returned a response with status 503."),
  ],
])("a handler that returns %s has failed", async ([, handler, error]) => {
  await expect(runToEnd(handler)).rejects.toEqual(error);
});

const cyclic: unknown[] = [];
cyclic.push(cyclic);

it.for<[string, unknown]>([
  ["nothing", undefined],
  ["an empty array", []],
  ["successes", Promise.allSettled([1, respond(201)])],
  ["its own record", { status: "rejected", reason: down }],
  ["its own records", [{ status: "rejected", reason: "fraud" }]],
  ["its own records with other fields", [{ id: 7, status: "rejected", reason: { code: 3 } }]],
  ["its own records without a reason", [{ id: 7, status: "rejected" }, null]],
  ["its own records of several kinds", [{ status: "paid" }, { status: "rejected", reason: 3 }]],
  ["an array that contains itself", cyclic],
])("a handler that returns %s has succeeded", async ([, result]) => {
  await expect(runToEnd(() => result)).resolves.toBeUndefined();
});

it("a failure is reported only once the other work has ended", async () => {
  const events: string[] = [];
  const slow = new Promise((resolve) => setTimeout(resolve)).then(() => events.push("finished"));
  await runToEnd(() => [fail(), slow]).catch(() => events.push("failed"));
  expect(events).toEqual(["finished", "failed"]);
});

it("the timeout covers the promises that a handler returns", async () => {
  const running = runWithTimeout(() => [new Promise(() => {})], undefined, 1);
  await expect(running).rejects.toMatchObject({ name: "TimeoutError" });
});
