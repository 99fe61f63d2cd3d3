/** The parts of `docs/recovery.md` that take minutes: its alerts, and waiting for messages that are due later. */
import { describe } from "vitest";
import { NO_CONSUMERS } from "../../app-source.ts";
import { mainRedis } from "../../deployment.ts";
import { handledJobs, JOB_CONSUMERS } from "../../jobs.ts";
import { Procedure } from "../../procedures.ts";
import { it } from "../../rehearse.ts";

const DELAYED_MESSAGES_MAX = 100_000;
const PATIENT = { timeout: 480_000, interval: 5_000 };
const STUCK = Procedure.of("recovery.md", "A store's messages are stuck");
const STATS = STUCK.command("stats", { STORE: "shop" });
const ORDER = [{ put: { key: "order", value: 1 } }];

describe.concurrent("recovery.md", () => {
  it("clears redis_empty with its marker, and not before", async ({ app, expect }) => {
    const page = Procedure.of("recovery.md", "The main Redis is empty");
    const main = await app.startRedis();
    await app.deploy(mainRedis(main));
    const board = app.client().leaderboard("arena", { mode: "best" });
    const alertsUnderTraffic = () => board.submit("ann", 7).then(() => app.alerts());
    await expect
      .poll(() => alertsUnderTraffic().then(() => main.call("KEYS", "*:health:*")))
      .toHaveLength(1);

    await main.restore([]);
    await expect.poll(alertsUnderTraffic, PATIENT).toContain("redis_empty");
    await main.call(...page.command("SET").split(" "));
    await expect.poll(() => app.alerts(), { timeout: 65_000 }).toEqual([]);
  });

  it("finds the store behind outbox_stalled in the log", async ({ app, expect }) => {
    const main = await app.startRedis();
    await app.deploy(mainRedis(main), { code: JOB_CONSUMERS });
    const kv = app.client({ tenant: "north" });
    await main.kill();
    await kv.store("shop").batch(ORDER, { send: [{ topic: "jobs", payload: "mail" }] });
    await expect.poll(() => app.alerts(), PATIENT).toContain("outbox_stalled");

    const searched = STUCK.command("wrangler tail").split("--search ")[1] ?? "";
    const found = () => app.log.filter((line) => line.includes(searched)).join();
    await expect.poll(found).toContain('The store "shop" (tenant "north")');
    await main.start();
    const outbox = async () => (await app.json(`${STATS} -H "Kv-Tenant: north"`)).outbox;
    await expect.poll(outbox).toEqual([]);
    await expect.poll(() => handledJobs(app)).toEqual(["mail"]);
    await expect.poll(() => app.alerts(), PATIENT).toEqual([]);
  });

  it("waits out delayed_full", async ({ app, expect }) => {
    await app.deploy(mainRedis(await app.startRedis()), { code: NO_CONSUMERS });
    const kv = app.client();
    const delayed = (delayMs: number) => Array(100).fill({ payload: 1, delayMs });
    for (let sent = 100; sent < DELAYED_MESSAGES_MAX; sent += 100)
      await kv.topic("jobs").sendAll(delayed(3_600_000));
    await kv.topic("jobs").sendAll(delayed(30_000));
    const send = [{ topic: "jobs", payload: "mail", delayMs: 3_600_000 }];
    await kv.store("shop").batch(ORDER, { send });

    const outbox = async () => (await app.json(STATS)).outbox;
    await expect.poll(outbox).toMatchObject([{ error: "delayed_full" }]);
    await expect.poll(outbox, PATIENT).toEqual([]);
  });
});
