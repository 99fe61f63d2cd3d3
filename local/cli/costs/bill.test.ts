import { describe, it } from "vitest";
import type { PatternId } from "../../../shared/patterns.ts";
import { PATTERNS } from "../../../shared/patterns.ts";
import { ALTERNATIVES } from "./alternatives.ts";
import { type Bill, computeBill, findFreeCapacity } from "./bill.ts";
import { billText } from "./bill-text.ts";
import { readRecordedCounts } from "./recorded-counts.ts";
import type { App } from "./usage.ts";

const RECORDED = readRecordedCounts();
const SESSIONS = RECORDED["session-store"];
/** With a session read of 4 commands, warm or cold, the plans' limits fall on round numbers. */
const COUNTS: typeof RECORDED = {
  ...RECORDED,
  "session-store": { ...SESSIONS, read: { ...Object(SESSIONS?.["read"]), redisCommands: 4 } },
};

/** Each request reads each of the patterns once. */
const app = (requestsPerDay: number, patterns: PatternId[], more: Partial<App> = {}): App => ({
  customers: 1_000,
  requestsPerDay,
  uses: patterns.map((pattern) => ({ pattern, perDay: requestsPerDay })),
  writesPercent: 0,
  peak: 1,
  storedKb: 1,
  isService: false,
  hasBatches: false,
  isPolling: true,
  hasItems: true,
  hasLockNodes: false,
  ...more,
});

const plans = ({ accounts }: Bill) =>
  Object.fromEntries(
    accounts.map(({ name, chosen }) => [name, [chosen.plan.name, chosen.cents / 100]]),
  );

describe("the Upstash plan", () => {
  it.for([
    ["499,920 commands", 4_166, {}, "Free", 0],
    ["500,040 commands, which are all charged", 4_167, {}, "Pay as you go", 1],
    ["6 million commands", 50_000, {}, "Fixed 250MB", 10],
    ["251 MB", 500_000, { customers: 251_000 }, "Fixed 1GB", 20],
    ["60 GB of bandwidth", 2_000_000, {}, "Fixed 1GB", 20],
    ["5 GB that are seldom read", 5_000, { customers: 5_000_000 }, "Pay as you go", 1.2 + 2.5],
    ["28,000 commands a second", 8_640_000, { peak: 70 }, "Fixed 50GB", 400],
  ] as const)("is the cheapest that allows %s", ([, requests, more, name, usd], { expect }) => {
    const bill = computeBill(app(requests, ["session-store"], more), COUNTS);
    expect(plans(bill)["Upstash"]).toEqual([name, usd]);
  });

  it("is left out of the total, with a note, if no plan is large enough", ({ expect }) => {
    const text = billText(app(8_640_000, ["session-store"], { peak: 126 }), COUNTS, []);
    expect(text).toMatch(/commands a second +50,400 +50,000 +TOO MUCH/);
    expect(text).toContain("A MONTH COSTS $94.71 without Upstash, whose plans are too small");
  });
});

describe("a message that a store's batch sends", () => {
  const send = (perDay: number) =>
    computeBill(app(perDay, ["line-streams"], { hasStoreSends: true }), RECORDED).operations[0];

  it("takes an alarm and its row in a quiet store, but not in a busy one", ({ expect }) => {
    expect(send(10)?.takes).toMatchObject({ objectRequests: 2, rowsWritten: 4 });
    expect(send(8_640_000)?.takes).toMatchObject({
      objectRequests: 1,
      rowsWritten: 3,
      redisCommands: 5,
    });
  });
});

describe("the monthly bill", () => {
  it("for Cloudflare is the base price plus usage beyond the allowances", ({ expect }) => {
    const bill = computeBill(app(11_000_000, ["bloom-sstable"], { writesPercent: 20 }), COUNTS);
    const charged = bill.accounts[0]?.chosen.lines.filter(({ cents }) => cents > 0);
    expect(charged?.map(({ meter, amount, cents }) => [meter, amount, cents])).toEqual([
      ["workerRequests", 330e6, 320 * 30],
      ["cpuMs", 990e6, 960 * 2],
      ["objectRequests", 330e6, 329 * 15],
      // An excess of 22,400 is billed as a million.
      ["objectGbSeconds", 422_400, 1_250],
      ["rowsWritten", 72.6e6, 2_260],
    ]);
    expect(plans(bill)).toEqual({ Cloudflare: ["Workers Paid", 204.65] });
  });

  it("has the commands of cold isolates for a quiet site", ({ expect }) => {
    const commandsPerSend = (perDay: number) =>
      computeBill(app(perDay, ["line-streams"]), COUNTS).operations[0]?.takes.redisCommands;
    expect([1, 1_000, 100_000].map(commandsPerSend)).toEqual([9, 7, 5]);
  });

  it("for a sorted store includes its wakes and the size of its values", ({ expect }) => {
    const rows = (perDay: number, valueKb: number) =>
      computeBill(app(perDay, ["bloom-sstable"], { valueKb }), COUNTS).operations.map(
        ({ takes }) => [takes.rowsRead, takes.rowsWritten],
      );
    expect(rows(1_000_000, 1)).toEqual([
      [1, 0],
      [4.8, 1.4],
    ]);
    expect(rows(1_000_000, 100)).toEqual([
      [2, 0],
      [17.7, 14],
    ]);
    expect(rows(1, 1)).toEqual([
      [101, 0],
      [104.8, 1.4],
    ]);
  });

  it("for Neon is free while Postgres sleeps enough, and is capped at 720 hours", ({ expect }) => {
    const neon = (writes: number) =>
      plans(computeBill(app(writes, ["cache-aside"], { writesPercent: 100 }), COUNTS))["Neon"];
    expect([160, 161, 100_000].map(neon)).toEqual([
      ["Free", 0],
      ["Launch", 10.67],
      ["Launch", 19.08],
    ]);
  });

  it("prices locks and rate limits in the cheaper store", ({ expect }) => {
    const names = (...given: Parameters<typeof app>) =>
      computeBill(app(...given), COUNTS).operations.flatMap(({ name }, at) =>
        at < 2 ? [name] : [],
      );
    expect(names(1_000, ["rate-limiting", "distributed-lock"])).toEqual([
      "check, without Redis",
      "kv.lock, without Redis",
    ]);
    expect(names(1_500, ["rate-limiting", "distributed-lock", "leaderboard"])).toEqual([
      "check",
      "kv.lock, without Redis",
    ]);
    expect(names(10_000_000, ["rate-limiting"])).toEqual(["check"]);
  });

  it("for the service counts a request per call, plus the calls to the metrics hub", ({
    expect,
  }) => {
    const { amounts } = computeBill(app(30_000, ["leaderboard"], { isService: true }), COUNTS);
    expect(amounts).toMatchObject({ workerRequests: 900_000, objectRequests: 17_280 * 30 });
  });

  it("has fewer commands with batches, and includes those of an idle consumer", ({ expect }) => {
    const { amounts } = computeBill(app(10_000, ["line-streams"], { hasBatches: true }), COUNTS);
    expect(amounts.redisCommands).toBeCloseTo(300_000 * 1.21 + 14 * 1_440 * 30);
  });

  it("has no Postgres for kv.cached, nor for its alternative", ({ expect }) => {
    const cached = app(100_000, ["cache-aside"], { hasItems: false, writesPercent: 10 });
    expect(Object.keys(plans(computeBill(cached, COUNTS)))).toEqual(["Cloudflare", "Upstash"]);
    expect(Object.keys(plans(computeBill(cached, COUNTS, ["cache-aside"])))).toEqual([
      "Cloudflare",
    ]);
  });

  it("with consumers() has no idle cost, and more per message when they are rare", ({ expect }) => {
    const commands = (perDay: number) => {
      const { amounts } = computeBill(app(perDay, ["line-streams"], { isPolling: false }), COUNTS);
      return (amounts.redisCommands ?? 0) / (perDay * 30);
    };
    const { "send a message": send, ...others } = COUNTS["line-streams"] ?? {};
    const delivery = (name: string) =>
      Number(others[`deliver to consumers(), ${name}`]?.redisCommands);
    expect(commands(1)).toBeCloseTo(Number(send?.coldRedisCommands) + delivery("after a pause"), 0);
    expect(commands(100_000)).toBeCloseTo(Number(send?.redisCommands) + delivery("one at a time"));
  });

  it("with three lock nodes has a plan for each, and only one of them is free", ({ expect }) => {
    // 420,000 commands on each node.
    expect(
      plans(computeBill(app(2_000, ["distributed-lock"], { hasLockNodes: true }), COUNTS)),
    ).toEqual({
      Cloudflare: ["Workers Free", 0],
      Upstash: ["Free", 0],
      "Upstash (lock node 2)": ["Pay as you go", 0.84],
      "Upstash (lock node 3)": ["Pay as you go", 0.84],
    });
  });

  it("with Cloudflare Queues has three operations per message, and no Redis", ({ expect }) => {
    const bill = computeBill(app(100_000, ["line-streams"]), COUNTS, ["line-streams"]);
    expect(plans(bill)).toEqual({ Cloudflare: ["Workers Paid", 5 + 8 * 0.4] });
  });

  it.for(PATTERNS)("with $id has an alternative for each operation", ({ id }, { expect }) => {
    const { operations } = computeBill(app(1_000, [id]), COUNTS, [id]);
    expect(operations.map(({ takes }) => takes)).toEqual(ALTERNATIVES[id].takes);
  });
});

describe("a free plan", () => {
  it("allows requests up to its first limit, and none if the data alone exceeds it", ({
    expect,
  }) => {
    const room = (customers: number) => {
      const given = app(50_000, ["session-store"], { customers });
      return findFreeCapacity("Upstash", given, computeBill(given, COUNTS).setup, COUNTS);
    };
    expect(room(250_000)).toEqual({ requestsPerDay: 4_166, meter: "redisCommands" });
    expect(room(251_000)).toEqual({ requestsPerDay: null, meter: "redisGb" });
  });
});
