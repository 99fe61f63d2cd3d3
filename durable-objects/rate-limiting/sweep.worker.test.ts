import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, it, vi } from "vitest";
import { ExactAlarms } from "../../local/testing/stores/exact-alarms.ts";
import { SWEEP_ROWS_MAX } from "./rows.ts";

afterEach(() => void vi.restoreAllMocks());

it("deletes more expired rows than one sweep takes, by its alarms alone", ({ expect }) =>
  runInDurableObject(env.LIMIT_COUNTER.getByName(crypto.randomUUID()), async (counter, state) => {
    const { storage } = state;
    const alarms = new ExactAlarms();
    vi.spyOn(Date, "now").mockImplementation(alarms.now);
    vi.spyOn(storage, "setAlarm").mockImplementation(async (at) => alarms.set("own", Number(at)));
    const window = { counter: "minute", limit: 1, windowMs: 60_000, nowMs: Date.now() };
    await counter.perform("fixedWindow", { ...window, key: "ann", cost: 1 });
    storage.sql.exec(
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) INSERT INTO counts SELECT i, '[]', 1 FROM n",
      SWEEP_ROWS_MAX,
    );
    let sweeps = 0;
    while (await alarms.ring("own", () => counter.alarm())) sweeps += 1;
    const { rows } = storage.sql.exec("SELECT COUNT(*) AS rows FROM counts").one();
    expect({ sweeps, rows, alarm: alarms.get("own") }).toEqual({ sweeps: 2, rows: 0, alarm: null });
  }));
