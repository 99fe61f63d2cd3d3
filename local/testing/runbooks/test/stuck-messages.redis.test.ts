import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { TOPICS_MAX } from "../../../../shared/protocols/line-streams/topic-config.ts";
import { NO_CONSUMERS } from "../app-source.ts";
import type { Database } from "../database.ts";
import { type Deployment, mainRedis } from "../deployment.ts";
import { blockedClasses, handledJobs, JOB_CONSUMERS } from "../jobs.ts";
import { Procedure } from "../procedures.ts";
import { it, rehearse } from "../rehearse.ts";
import { damageCell } from "../store-damage.ts";

const WAKE = Procedure.of("recovery.md", "Wake consumers after a restore").command("redrive", {
  TOPIC: "jobs",
  GROUP: "mails",
});

/** Commits a write whose message is its key. */
function placeOrder(app: Deployment, key: string, tenant = "main") {
  const send = [{ topic: "jobs", payload: key }];
  return app
    .client({ tenant })
    .store("shop")
    .batch([{ put: { key, value: 1 } }], { send });
}

interface Scene {
  readonly app: Deployment;
  readonly main: Database;
}

interface Blockage {
  readonly error: string;
  readonly cause: string;
  /** Runs before the orders are placed. */
  readonly block: (scene: Scene) => Promise<unknown>;
  /** Runs after them, for a fault that would have rejected them or needs their messages. */
  readonly afterOrders?: (scene: Scene) => Promise<unknown>;
  readonly fix: (scene: Scene) => Promise<unknown>;
  readonly delivered?: readonly string[];
}

const DROP_DAMAGE = Procedure.of("recovery.md", "Damaged tables").command("compact", {
  STORE: "shop",
});

/** `partition_full` needs Upstash's size limit, and `internal` a bug. A slow rehearsal has `delayed_full`. */
const BLOCKAGES: readonly Blockage[] = [
  {
    // The send fails in `StreamMonitor`, which cannot create the handlers' groups.
    error: "durable_object_unavailable",
    cause: "Redis is down",
    block: ({ main }) => main.kill(),
    fix: ({ main }) => main.start(),
  },
  {
    error: "redis_unavailable",
    cause: "Redis is full",
    async block({ app, main }) {
      await app.deploy({}, { code: NO_CONSUMERS });
      await main.call("CONFIG", "SET", "maxmemory", 1);
    },
    async fix({ app, main }) {
      await app.deploy({}, { code: JOB_CONSUMERS });
      await main.call("CONFIG", "SET", "maxmemory", 0);
    },
  },
  {
    error: "durable_object_unavailable",
    cause: "StreamMonitor fails",
    block: ({ app }) => {
      const declared = JOB_CONSUMERS.replace("export const StreamMonitor =", "");
      return app.deploy({}, { code: declared + blockedClasses("StreamMonitor") });
    },
    fix: ({ app }) => app.deploy({}, { code: JOB_CONSUMERS }),
  },
  {
    error: "not_configured",
    cause: "consumers() was removed",
    block: ({ main }) => main.kill(),
    async afterOrders({ app, main }) {
      await app.deploy({}, { code: "" });
      await main.start();
    },
    fix: ({ app }) => app.deploy({}, { code: JOB_CONSUMERS }),
  },
  {
    error: "backlog_full",
    cause: "its consumers are paused",
    async block({ app }) {
      const topic = app.client().topic("jobs", { partitions: 1, maxLength: 1 });
      await topic.stats();
      await topic.group("mails", {}).pause();
      await topic.send("earlier");
    },
    fix: ({ app }) => app.client().topic("jobs").group("mails").resume(),
    delivered: ["earlier", "first", "second"],
  },
  {
    error: "too_many_topics",
    cause: "the tenant has no room for the topic",
    async block({ app, main }) {
      await app.client().topic("unused").send(1);
      const { topics } = topicKeys({ instance: "main", tenant: "main" }, "unused");
      await main.call("SADD", topics, ...Array(TOPICS_MAX - 1).keys());
    },
    fix: ({ app }) => app.client().topic("unused").destroy(),
  },
  {
    error: "corrupt",
    cause: "a message is damaged",
    block: ({ main }) => main.kill(),
    async afterOrders({ app, main }) {
      await damageCell(app, { table: "outbox", column: "message", order: "position" });
      await main.start();
    },
    fix: ({ app }) => app.run(DROP_DAMAGE),
    delivered: ["second"],
  },
];

rehearse("recovery.md", "A store's messages are stuck", (page) => {
  it.for(BLOCKAGES)("sends them after $cause", async (blockage, { app, expect }) => {
    const { error, delivered = ["first", "second"] } = blockage;
    const scene = { app, main: await app.startRedis() };
    await app.deploy(mainRedis(scene.main), { code: JOB_CONSUMERS });
    await blockage.block(scene);
    for (const key of ["first", "second"]) await placeOrder(app, key);
    await blockage.afterOrders?.(scene);

    const outbox = async () => (await app.json(page.command("stats", { STORE: "shop" }))).outbox;
    await expect.poll(outbox).toMatchObject([{ topic: "jobs", messages: 2, error }]);
    page.quote(new RegExp(`^ *\\|[^|]*\`${error}\``, "m"));
    await blockage.fix(scene);
    await expect.poll(outbox).toEqual([]);
    await expect.poll(() => handledJobs(app)).toEqual(delivered);
  });
});

rehearse("recovery.md", "Resume after a spending limit", (page) => {
  it("resumes consumers and stores whose alarms were dropped", async ({ app, expect }) => {
    const main = await app.startRedis();
    await app.deploy({ ...mainRedis(main), IS_HELD: true }, { code: JOB_CONSUMERS });
    await app.client().topic("jobs").send("queued");
    await main.kill();
    await placeOrder(app, "unsent", "north");
    await app.deploy(
      { IS_HELD: undefined },
      { code: blockedClasses("SstableStore", "StreamMonitor") },
    );
    await main.start();

    const exportStores = page.command("export");
    const read = app.client().store("shop").get("unsent");
    await expect(read).rejects.toThrow("spending limit");
    await expect.poll(() => app.log.join()).toContain("SPENDING_LIMIT");
    const dropped = (name: string) => app.log.filter((line) => line.endsWith(`alarm of ${name}`));
    await expect.poll(() => dropped("SstableStore")).toHaveLength(1);
    await expect.poll(() => dropped("StreamMonitor").length).toBeGreaterThan(1);

    await app.deploy({}, { code: JOB_CONSUMERS });
    expect(handledJobs(app)).toEqual([]);
    await app.run(WAKE);
    await app.run(WAKE);
    await expect.poll(() => handledJobs(app)).toEqual(["queued"]);
    await app.run(exportStores);
    await expect.poll(() => handledJobs(app)).toEqual(["queued", "unsent"]);
  });
});

rehearse("recovery.md", "Merge an app that is already split", (page) => {
  it("moves the other Worker's stores, policies and consumers", async ({ app, expect }) => {
    const settings = { ...mainRedis(await app.startRedis()), RATE_LIMIT_STORE: "durable-objects" };
    await app.deploy(
      { ...settings, IS_HELD: true },
      { jobs: { code: JOB_CONSUMERS, hasOwnObjects: true } },
    );
    const [site, jobs] = [app.client(), app.client({ url: `${app.jobsUrl}/_kv` })];
    await site.store("stats").set("both", "of site");
    for (const key of ["both", "own"]) await jobs.store("stats").set(key, "of jobs");
    await jobs.store("reports").set("latest", "of jobs");
    const policy = { path: { policy: "mails" } };
    const body = { algorithm: "gcra", limit: 5, windowMs: 60_000 } as const;
    await jobs.request("PUT /rate-limiting/policies/{policy}", { ...policy, body });
    await jobs.topic("jobs").send("delayed", { delayMs: 3_000 });
    const valuesOf = (kv: typeof site) =>
      Promise.all([
        kv.store("stats").get("both"),
        kv.store("stats").get("own"),
        kv.store("reports").get("latest"),
      ]);
    expect(await valuesOf(site)).not.toEqual(await valuesOf(jobs));

    await app.run(page.command("site-backup"));
    await app.run(page.command("export --all jobs-backup"));
    await app.deploy(
      { IS_HELD: undefined },
      { code: JOB_CONSUMERS, jobs: { code: NO_CONSUMERS, hasOwnObjects: false } },
    );
    const copy = page.command("import");
    await app.run(copy);
    await app.run(copy);
    await app.run(copy.replace("--pattern bloom-sstable", page.quote(/import `(--pattern .+?)`/)));
    await app.run(WAKE);

    for (const kv of [site, jobs]) {
      expect(await valuesOf(kv)).toEqual(["of site", "of jobs", "of jobs"]);
      const { data } = await kv.request("GET /rate-limiting/policies/{policy}", policy);
      expect(data).toMatchObject(body);
    }
    await expect.poll(() => handledJobs(app)).toEqual(["delayed"]);
  });
});
