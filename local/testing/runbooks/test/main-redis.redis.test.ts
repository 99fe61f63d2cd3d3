import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { callSql } from "../../processes/stack-calls.ts";
import { type Deployment, mainRedis } from "../deployment.ts";
import { handledJobs, JOB_CONSUMERS } from "../jobs.ts";
import { it, rehearse } from "../rehearse.ts";
import { errorCode, KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const TENANTS = ["main", "north"];

rehearse("recovery.md", "The main Redis is empty", (page) => {
  const IN_MAIN_REDIS = ["coordinator-ring", "quorum-consistency", "sharding-replica"];
  const POLICY = `'{"algorithm":"gcra","limit":5,"windowMs":60000}'`;

  async function bootstrap(app: Deployment, PATTERN: string) {
    const { operation, emptySlots } = await app.json(page.command("bootstrap", { PATTERN }));
    return async () =>
      emptySlots !== undefined ||
      (await app.json(`kv GET /${PATTERN}/operations/${operation}`)).state === "done";
  }

  it.for([
    { situation: "with traffic", hasTraffic: true },
    { situation: "without traffic", hasTraffic: false },
  ])("restores all patterns $situation", async ({ hasTraffic }, { app, expect }) => {
    const main = await app.startRedis();
    await app.deploy({ ...mainRedis(main), RATE_LIMIT_STORE: "redis" }, { code: JOB_CONSUMERS });
    const kv = app.client();
    const boards = TENANTS.map((tenant) =>
      app.client({ tenant }).leaderboard("arena", { mode: "best" }),
    );
    const allKeys = [kv.ring, kv.quorum, kv.shards];
    for (const board of boards) await board.submit("ann", 7);
    for (const keys of allKeys) await writeKeys(keys, "old");
    await app.run(`kv PUT /rate-limiting/policies/logins -d ${POLICY} --fail`);
    await app.run("kv PUT /line-streams/topics/jobs/groups/external -d '{}' --fail");
    const markers = () => main.call("KEYS", "*:health:*");
    await expect.poll(() => app.alerts().then(markers)).toHaveLength(1);
    const marker = await markers();
    await app.run("npx edge-kv-patterns export --all backup --target $URL");

    await main.restore([]);
    expect(await app.json("kv GET /leaderboard/boards")).toMatchObject({ boards: [] });
    if (hasTraffic) {
      await kv.topic("jobs").send("after-the-loss");
      await boards[0]?.submit("bob", 3);
      for (const pattern of IN_MAIN_REDIS) {
        const read = () => app.json(`kv GET /${pattern}/keys/${KEYS[0]}`);
        await expect.poll(read).toMatchObject({ status: 503 });
      }
    }

    const restore = page.command("import");
    await app.run(restore);
    await app.run(restore);
    for (const pattern of IN_MAIN_REDIS) {
      await bootstrap(app, pattern);
      await expect.poll(await bootstrap(app, pattern)).toBe(true);
    }
    await app.run(restore.replace(/(?<=--pattern )\S+/, IN_MAIN_REDIS.join()));
    await main.call(...page.command("SET").split(" "));

    // The alert takes a minute to notice either change, so a slow rehearsal waits for that.
    expect(await markers()).toEqual(marker);
    for (const board of boards) expect(await board.rank("ann")).toMatchObject({ score: 7 });
    for (const keys of allKeys)
      await expect.poll(() => readKeys(keys)).toEqual({ old: KEYS.length });
    expect(await app.run("kv GET /rate-limiting/policies/logins --fail")).toContain("gcra");
    await kv.topic("jobs").send("after-the-restore");
    const sent = [...(hasTraffic ? ["after-the-loss"] : []), "after-the-restore"];
    await expect.poll(() => handledJobs(app)).toEqual(sent);
    const { groups } = await kv.topic("jobs").stats();
    expect(groups.find(({ group }) => group === "external")).toMatchObject({ lag: sent.length });
    if (hasTraffic) expect(await boards[0]?.rank("bob")).toMatchObject({ score: 3 });
  });
});

rehearse("recovery.md", "Wake consumers after a restore", (page) => {
  it("wakes handlers and webhooks in each tenant", async ({ app, expect, onTestFinished }) => {
    const received: unknown[] = [];
    const receiver = createServer(async (request, response) => {
      received.push(await json(request));
      response.end();
    });
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void receiver.close());
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/hook`;
    const secret = `whsec_${Buffer.alloc(32, 1).toString("base64")}`;

    // These sends precede the consumers, which therefore have no alarm, as after a few idle minutes.
    const main = await app.startRedis();
    await app.deploy(mainRedis(main));
    for (const tenant of TENANTS) {
      await app.client({ tenant }).topic("jobs").send(tenant);
      for (const group of ["mails", "audit", "studio"]) {
        const path = `/line-streams/topics/jobs/groups/${group}`;
        await app.run(`kv PUT ${path} -d '{"from":"earliest"}' -H "Kv-Tenant: ${tenant}" --fail`);
      }
    }
    const backup = await main.backUp();
    const webhook = { topic: "jobs", group: "studio", url, secret };
    const WEBHOOKS = TENANTS.map((tenant) => ({ ...webhook, tenant }));
    await app.deploy({ WEBHOOKS }, { code: JOB_CONSUMERS });
    await main.restore(backup);

    for (const [index, tenant] of TENANTS.entries()) {
      const inTenant = (line: string) => app.json(`${line} -H "Kv-Tenant: ${tenant}"`);
      const lags = async () => {
        const { groups } = await inTenant(page.command("stats", { TOPIC: "jobs" }));
        return groups.map(({ lag }: { lag: number }) => lag);
      };
      expect(await lags()).toEqual([1, 1, 1]);
      const wake = page.command("redrive", { TOPIC: "jobs", GROUP: "mails" });
      expect(await inTenant(wake)).toMatchObject({ redriven: 0 });
      expect(await inTenant(wake)).toMatchObject({ redriven: 0 });
      await expect.poll(lags).toEqual([0, 0, 0]);
      await expect.poll(() => handledJobs(app)).toEqual(TENANTS.slice(0, index + 1));
      await expect.poll(() => received).toContainEqual(expect.objectContaining({ tenant }));
    }
  });
});

rehearse("recovery.md", "Free space in a full database", (page) => {
  const outcomeOf = (write: Promise<unknown>) => write.then(() => "written", errorCode);

  // `functions/library/test/full-stores.test.ts` tries each row of the page's table.
  it("writes again once Redis has more memory", async ({ app, expect }) => {
    const main = await app.startRedis();
    await app.deploy(mainRedis(main));
    const { shards } = app.client({ deadlineMs: 2_000 });
    await writeKeys(app.client().shards, "old");
    await main.call("CONFIG", "SET", "maxmemory", 1);
    await expect.poll(() => outcomeOf(shards.set("new", 1))).toBe("redis_unavailable");

    await main.call("CONFIG", "SET", page.quote(/raise `(\w+)`/), "100mb");
    await expect.poll(() => outcomeOf(shards.set("new", 1))).toBe("written");
    await expect.poll(() => readKeys(app.client().shards)).toEqual({ old: KEYS.length });
  });

  it("writes again once items are deleted and Postgres is vacuumed", async ({ app, expect }) => {
    const [main, { databaseUrl, http }] = await Promise.all([
      app.startRedis(),
      app.startPostgres(),
    ]);
    await app.deploy({ ...mainRedis(main), DATABASE_URL: databaseUrl });
    const postgres = { url: databaseUrl, sqlUrl: `http://127.0.0.1:${http.port}/sql` };
    const sql = (query: string) => callSql({ postgres }, query);
    const { items } = app.client();
    const impatient = app.client({ deadlineMs: 2_000 }).items;
    await items.set("kept", "old");
    await sql(`INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
      SELECT 'main', 'main', id, (SELECT json_agg(gen_random_uuid()) FROM generate_series(1, 1000)), 1, now()
      FROM unnest('{${KEYS}}'::text[]) id`);
    // Like Neon, this rejects inserts and updates while the table's files are too large.
    await sql(`CREATE FUNCTION quota() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF pg_total_relation_size(TG_RELID) > 400000 THEN RAISE disk_full; END IF; RETURN NEW; END $$`);
    await sql(`CREATE TRIGGER quota BEFORE INSERT OR UPDATE ON edge_kv_items
      FOR EACH ROW EXECUTE FUNCTION quota()`);
    const write = () => outcomeOf(impatient.set("new", 1));
    await expect.poll(write).toBe("postgres_unavailable");
    expect(await outcomeOf(impatient.delete("kept"))).toBe("postgres_unavailable");

    for (const key of [...KEYS, ...KEYS]) await items.delete(key);
    expect(await write()).toBe("postgres_unavailable");
    await sql(page.command("VACUUM"));
    await sql(page.command("VACUUM"));
    await expect.poll(write).toBe("written");
    await expect
      .poll(() => readKeys(items, [...KEYS, "kept"]))
      .toEqual({ missing: KEYS.length, old: 1 });
  });
});
