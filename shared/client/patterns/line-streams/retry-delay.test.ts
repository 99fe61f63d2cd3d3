import { describe, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { KvError } from "../../problem.ts";
import { LockRefused } from "../distributed-lock/lock-errors.ts";
import { RetryAfterError } from "./failure.ts";
import { redeliveryDelayMs, requestedDelayMs } from "./retry-delay.ts";

const UNAVAILABLE = { code: "postgres_unavailable", detail: "", status: 503, retryable: true };
const outage = new KvError({ ...UNAVAILABLE, storeDown: true });
const wrap = (cause: unknown) => new Error("Cannot save", { cause });
const delaysAfter = (thrown: unknown, retryMs = 1_000, random = 0) =>
  [1, 2, 3].map((deliveries) =>
    redeliveryDelayMs(thrown, { deliveries }, { retryMs, maxDeliveries: 4 }, () => random),
  );

describe("the delays of a message", () => {
  it.for(
    Object.entries({
      "the error": outage,
      "a plain problem": outage.problem,
      "a cause": wrap(wrap(wrap(wrap(wrap(wrap(outage)))))),
      "one of several errors": new AggregateError([new Error("other"), wrap(outage)]),
    }),
  )("add a deadline per delivery if an outage is %s", ([, thrown], { expect }) => {
    expect(delaysAfter(thrown)).toEqual([11_000, 12_000, 24_000]);
  });

  it("make up for the longer retries of a lock", ({ expect }) => {
    const refused = new LockRefused("too_few_nodes", "", { storeDown: true });
    expect(delaysAfter(refused)).toEqual([21_000, 22_000, 44_000]);
  });

  it("only double after anything else", ({ expect }) => {
    const cycle = new AggregateError([]);
    cycle.errors.push(cycle, wrap(cycle));
    for (const thrown of [new KvError(UNAVAILABLE), cycle, null, undefined, "text"]) {
      expect(delaysAfter(thrown)).toEqual([1_000, 2_000, 4_000]);
    }
  });

  it("are up to twice as long at random, but at most an hour", ({ expect }) => {
    expect(delaysAfter("text", 1_000, 0.999)).toEqual([1_999, 3_998, 7_996]);
    expect(delaysAfter("text", 700_000, 0.5)).toEqual([1_050_000, 2_100_000, 3_600_000]);
  });

  it("stay within the hour that the service accepts", ({ expect }) => {
    expect(delaysAfter(outage, 3_599_000)).toEqual(Array(3).fill(3_600_000));
  });
});

it.for([
  [30, 30],
  ["30", 30_000],
  [" 3600 ", 3_600_000],
  [Infinity, 86_400_000],
  ["999999", 86_400_000],
  ["Sat, 02 Jan 2027 12:01:00 GMT", 60_000],
  ["Saturday, 02-Jan-27 12:01:00 GMT", 60_000],
  ["Sat Jan  2 12:01:00 2027", 60_000],
  ["Sat, 02 Jan 2027 11:00:00 GMT", 0],
  ["Sat Jan 02 2027 13:01:00 GMT+0100 (Central European Standard Time)", 60_000],
  ["2027-01-02T12:01:00.000Z", 60_000],
  ["2027-01-03", 43_200_000],
  ["3 January 2027 UTC", 43_200_000],
  [new Date("2027-01-02T12:00:59.001Z"), 60_000],
  ["-3600", 0],
  ["", 0],
  [-1, 0],
  [null, 0],
  [undefined, 0],
] as const)(
  "a RetryAfterError with %o asks for %i ms, plus jitter",
  ([retryAfter, ms], { expect }) => {
    const warn = spyOnLog("warn");
    const error = new RetryAfterError("Busy", retryAfter);
    const delays = [0, 1].map((random) =>
      requestedDelayMs(error, Date.UTC(2027, 0, 2, 12), () => random),
    );
    expect([...delays, warn.mock.calls]).toEqual([ms, ms + ms / 10, []]);
  },
);

it("a RetryAfterError stores a Date as an HTTP date", ({ expect }) => {
  const { retryAfter } = new RetryAfterError("Busy", new Date("2027-01-02T12:01:00Z"));
  expect(retryAfter).toBe("Sat, 02 Jan 2027 12:01:00 GMT");
});

it("a delay that is not understood is ignored, and logged once", ({ expect }) => {
  const warn = spyOnLog("warn");
  for (const retryAfter of ["1h", "in 3600", Number.NaN, new Date(Number.NaN)])
    expect(requestedDelayMs(new RetryAfterError("Busy", retryAfter), 0, () => 0)).toBe(0);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("RetryAfterError is neither")]]);
});
