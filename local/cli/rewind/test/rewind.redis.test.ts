import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe } from "vitest";
import { type Deployment, mainRedis } from "../../../testing/runbooks/deployment.ts";
import {
  callObject,
  checkpoint,
  setFault,
  WITH_HISTORY,
} from "../../../testing/runbooks/history.ts";
import { it } from "../../../testing/runbooks/rehearse.ts";
import { connect } from "../../backup/target-client.ts";
import { backupOptions } from "../../backup/test/backup-options.ts";
import { unwrap } from "../../smoke/checks/check.ts";
import { findMistake, readGoal } from "../goal.ts";
import { rewindStores } from "../rewind-stores.ts";

const PLAN = "POST /bloom-sstable/stores/{store}/rewinds";
const path = { store: "orders" };

const rewind = (app: Deployment, args: string) =>
  app.attempt(`npx edge-kv-patterns rewind ${args} --yes --target https://app.example.com`);
const smoke = (app: Deployment) =>
  app.run("npx edge-kv-patterns smoke --pattern bloom-sstable --target https://app.example.com");
const plan = (app: Deployment, to: number | string | null, dryRun = false) =>
  unwrap(app.client().request(PLAN, { path, body: { to, dryRun } }));
const apply = (app: Deployment, { plan }: { plan: string | null }, store = "orders") =>
  app.client().request(`${PLAN}/{plan}`, { path: { store, plan: plan ?? "" } });

/** The store has had the value "good" at `time` and `bookmark`, and now has "bad". */
async function breakStore(app: Deployment) {
  await app.deploy({}, { code: WITH_HISTORY });
  const store = app.client().store("orders");
  await store.set("state", "good");
  const time = await checkpoint(app, "main/orders");
  const { undo: bookmark } = await plan(app, null, true);
  await store.set("state", "bad");
  return { store, time, bookmark };
}

describe("rewind refuses, and changes nothing", () => {
  it("on the local runtime, and with tables in R2, where smoke skips its check", async ({
    app,
    expect,
  }) => {
    const cases = [
      [{}, "Only Cloudflare keeps a history"],
      [{ code: WITH_HISTORY, hasBucket: true }, "tables in R2 have no history"],
    ] as const;
    for (const [release, reason] of cases) {
      await app.deploy({}, release);
      const time = new Date().toISOString();
      await app.client().store("orders").set("state", reason);
      for (const args of [`--all --to ${time}`, "--all --mark before"]) {
        expect(await rewind(app, args)).toEqual({
          exitCode: 1,
          text: expect.stringContaining(reason),
        });
      }
      expect(await smoke(app)).toMatch(
        new RegExp(`(\\d) of \\1$.*not checked\\..*${reason}`, "ms"),
      );
      expect(await app.client().store("orders").get("state")).toBe(reason);
      expect(readdirSync(app.dir)).toEqual(["state"]);
    }
  });

  it("for a time without history", async ({ app, expect }) => {
    const { store, time } = await breakStore(app);
    const earlier = (ms: number) => new Date(Date.parse(time) - ms).toISOString();
    await app.client().store("new").set("a", 1);
    for (const [args, reason] of [
      [`--store new --to ${time}`, "This database has no history"],
      [`--store orders --to ${earlier(600_000)}`, "history begins after that time"],
      [`--store orders --to ${earlier(31 * 86_400_000)}`, "keeps 30 days"],
    ] as const) {
      expect(await rewind(app, args)).toEqual({
        exitCode: 1,
        text: expect.stringContaining(reason),
      });
    }
    expect(await store.get("state")).toBe("bad");
    expect(readdirSync(app.dir)).toEqual(["state"]);

    await checkpoint(app, "main/new");
    const { exitCode, text } = await rewind(app, `--all --to ${time} saved`);
    expect([exitCode, text]).toEqual([0, expect.stringContaining("(main/new): no history as old")]);
    expect([await store.get("state"), await app.client().store("new").get("a")]).toEqual([
      "good",
      1,
    ]);
    expect(readFileSync(join(app.dir, "saved/.gitignore"), "utf8")).toBe("*\n");
  });

  it("for a time without a zone, and other slips", async ({ app, expect }) => {
    const { exitCode, text } = await rewind(app, "--all --to 2026-01-31T12:00:00");
    expect([exitCode, text]).toEqual([2, expect.stringContaining("with its zone")]);
    const none = { to: null, undo: null, mark: null, store: null, all: true };
    const mistakeOf = (options: object) => findMistake({ ...none, ...options }, []);
    for (const to of ["2026-01-31", "12:00Z", "1769860800000", "2026-02-30T12:00:00Z"])
      expect(mistakeOf({ to })).toContain("with its zone");
    for (const to of ["2026-01-31T12:00Z", "2026-01-31T13:00:00.5+01:00"])
      expect(mistakeOf({ to })).toBeNull();
    expect(mistakeOf({ to: "2999-01-31T12:00Z" })).toContain("future");
    expect(mistakeOf({ to: "2026-01-31T12:00Z", all: false })).toContain("--store NAME, or --all");
    expect(mistakeOf({ mark: "a", store: "b" })).toContain("together");
    expect(mistakeOf({ mark: "a", undo: "b" })).toContain("one of");
  });

  it("for a store that has had a write or another plan since the plan", async ({ app, expect }) => {
    const { store, bookmark } = await breakStore(app);
    const rejected = { code: "precondition_failed", outcome: "not_applied" };
    const [first, second] = [await plan(app, bookmark), await plan(app, bookmark)];
    expect((await apply(app, first)).error).toMatchObject(rejected);
    await store.set("state", "newer");
    expect((await apply(app, second)).error).toMatchObject(rejected);
    expect(await store.get("state")).toBe("newer");
  });

  it("for a store that has had a write since the preview", async ({ app, expect }) => {
    const { store, time } = await breakStore(app);
    const [url, folder] = [`${app.url}/_kv`, join(app.dir, "saved")];
    const lines: string[] = [];
    const options = { ...backupOptions(url, folder), log: (line: string) => void lines.push(line) };
    const clientOf = connect(
      { ...options, url, key: app.key, hasResponded: true },
      async (address, init) => {
        const isAfterPreview = lines.at(-1)?.includes("will be undone");
        if (isAfterPreview && !(await store.get("late"))) await store.set("late", 1);
        return await fetch(address, init);
      },
    );
    const goal = readGoal({ to: time, undo: null, mark: null, store: null, all: true });
    await expect(
      rewindStores({ ...options, clientOf }, goal, { folder, isConfirmed: true }),
    ).rejects.toThrow("Rewound 0 of 1 store.");
    expect(lines.at(-1)).toContain(
      "main/orders was not rewound. It has had a write since the preview",
    );
    expect(await store.getMany(["state", "late"])).toEqual(["bad", 1]);
  });

  it("for another store's plan or bookmark, or a folder in use", async ({ app, expect }) => {
    const { store, time, bookmark } = await breakStore(app);
    const other = await app
      .client()
      .request(PLAN, { path: { store: "other" }, body: { to: bookmark } });
    expect(other.error?.detail).toMatch(/is not a bookmark of this store.*INSTANCE/);
    expect((await apply(app, await plan(app, bookmark), "other")).error?.code).toBe("bad_name");
    writeFileSync(join(app.dir, "notes.txt"), "");
    expect((await rewind(app, `--all --to ${time} .`)).text).toContain("Choose another folder");
    expect(existsSync(join(app.dir, ".gitignore"))).toBe(false);
    expect(await store.get("state")).toBe("bad");
  });
});

it("rewind --all moves a store forward after a rewind that went too far", async ({
  app,
  expect,
}) => {
  const { store, time: tooEarly } = await breakStore(app);
  await store.set("state", "better");
  const time = await checkpoint(app, "main/orders");
  await store.set("state", "bad");
  for (const [to, value] of [
    [tooEarly, "good"],
    [time, "better"],
  ]) {
    expect((await rewind(app, `--all --to ${to}`)).text).toContain("Rewound 1 of 1 store.");
    expect(await store.get("state")).toBe(value);
  }
});

it("a finished rewind is not reported as done after the store has moved on", async ({
  app,
  expect,
}) => {
  const { store, time } = await breakStore(app);
  expect((await rewind(app, `--all --to ${time}`)).exitCode).toBe(0);
  await store.set("state", "bad again");
  expect(await rewind(app, `--all --to ${time}`)).toEqual({
    exitCode: 1,
    text: expect.stringContaining("main/orders was rewound by an earlier run, and has changed"),
  });
  expect(await store.get("state")).toBe("bad again");
  expect((await rewind(app, `--all --to ${time} again`)).exitCode).toBe(0);
  expect(await store.get("state")).toBe("good");
  expect((await rewind(app, `--all --to ${time} again`)).exitCode).toBe(0);
});

it("unsent messages go with their batches, and come back with an undo", async ({ app, expect }) => {
  const redis = await app.startRedis();
  const code = `${WITH_HISTORY}
    export const StreamMonitor = consumers({ kept: { log() {} }, undone: { log() {} } });`;
  await app.deploy(mainRedis(redis), { code });
  await redis.kill();
  const store = app.client().store("orders");
  const order = (key: string) =>
    store.batch([{ put: { key, value: 1 } }], { send: [{ topic: key, payload: 1 }] });
  const unsent = async () => {
    const stats = app.client().request("GET /bloom-sstable/stores/{store}/stats", { path });
    return (await unwrap(stats)).outbox.map(({ topic }) => topic).sort();
  };
  await order("kept");
  await rewind(app, "--store orders --mark before");
  await order("undone");
  expect((await rewind(app, "--store orders --to before")).text).toContain(
    "unsent ones are dropped",
  );
  expect(await unsent()).toEqual(["kept"]);
  await rewind(app, "--store orders --undo before.rewind");
  expect(await unsent()).toEqual(["kept", "undone"]);
});

describe("a store that was erased, and then written to", () => {
  async function eraseAndReuse(app: Deployment) {
    const store = app.client().store("orders");
    await store.destroy();
    await callObject(app, "main/orders", "endQuarantine").catch(() => {});
    await store.set("fresh", 1);
  }
  const SKIPPED = /\(main\/orders\): erased since then/;

  it("comes back only by name, from a time, a mark or an undo", async ({ app, expect }) => {
    const { store, time } = await breakStore(app);
    await rewind(app, "--all --mark before");
    expect((await rewind(app, `--all --to ${time} first`)).exitCode).toBe(0);
    await eraseAndReuse(app);
    for (const args of [`--all --to ${time}`, "--all --to before", "--undo first"]) {
      const { exitCode, text } = await rewind(app, args);
      expect([await store.get("state"), await store.get("fresh")], args).toEqual([null, 1]);
      expect([exitCode, text]).toEqual([0, expect.stringMatching(SKIPPED)]);
    }
    const { text } = await rewind(app, "--store orders --to before");
    expect(text).toContain("main/orders was erased since then.");
    expect(await store.get("state")).toBe("bad");
  });

  it("is rewound to a moment after the erasure like any other", async ({ app, expect }) => {
    const { store } = await breakStore(app);
    await eraseAndReuse(app);
    const time = await checkpoint(app, "main/orders");
    await rewind(app, "--all --mark after");
    for (const to of [time, "after"]) {
      await store.clear();
      expect((await rewind(app, `--all --to ${to}`)).text).toContain("keys were probably deleted");
      expect([await store.get("state"), await store.get("fresh")]).toEqual([null, 1]);
    }
  });
});

describe("a plan", () => {
  it("is applied once, and its result survives later plans", async ({ app, expect }) => {
    const { store, bookmark } = await breakStore(app);
    const first = await plan(app, bookmark);
    const { version } = await unwrap(apply(app, first));
    expect(await store.entry("state")).toMatchObject({ value: "good", version });
    const undo = await plan(app, first.undo);
    expect((await apply(app, first)).data).toEqual({ version });
    await unwrap(apply(app, undo));
    await unwrap(apply(app, first));
    expect(await store.get("state")).toBe("bad");
  });

  it("has an unknown outcome once a destroy or 100 plans hide it", async ({ app, expect }) => {
    const { store, bookmark } = await breakStore(app);
    const first = await plan(app, bookmark);
    await Promise.all(Array.from({ length: 100 }, () => plan(app, bookmark)));
    expect((await apply(app, first)).error?.outcome).toBe("unknown");
    const last = await plan(app, bookmark);
    await store.destroy();
    expect((await apply(app, last)).error?.outcome).toBe("unknown");
    await callObject(app, "main/orders", "endQuarantine").catch(() => {});
    expect((await apply(app, last)).error?.outcome).toBe("unknown");
    expect(await Array.fromAsync(app.client().stores())).toEqual([]);
  });

  it("reports the truth when the platform throws, before or after scheduling", async ({
    app,
    expect,
  }) => {
    const { store, bookmark } = await breakStore(app);
    await setFault(app, "main/orders", "restore");
    const { error } = await apply(app, await plan(app, bookmark));
    expect([error?.code, await store.get("state")]).toEqual(["no_history", "bad"]);
    await setFault(app, "main/orders", "scheduled");
    await unwrap(apply(app, await plan(app, bookmark)));
    expect(await store.get("state")).toBe("good");
  });

  it("ends the snapshots of what it has undone, also for idempotency records", async ({
    app,
    expect,
  }) => {
    const { bookmark } = await breakStore(app);
    const planned = await plan(app, bookmark);
    await unwrap(apply(app, planned));
    const { error } = await app
      .client()
      .request("GET /bloom-sstable/stores/{store}/idempotency-records", {
        path,
        query: { snapshot: planned.version ?? "" },
      });
    expect(error?.code).toBe("bad_cursor");
  });

  it("registers a store that comes back from before its destroy", async ({ app, expect }) => {
    const { store, bookmark } = await breakStore(app);
    await store.destroy();
    await expect(plan(app, bookmark)).rejects.toMatchObject({ code: "store_destroyed" });
    await callObject(app, "main/orders", "endQuarantine").catch(() => {});
    await unwrap(apply(app, await plan(app, bookmark)));
    expect(await store.get("state")).toBe("good");
    expect(await Array.fromAsync(app.client().stores())).toHaveLength(1);
  });

  it("brings timers back with their keys, and they fire without a call", async ({
    app,
    expect,
  }) => {
    const code = `${WITH_HISTORY}
      export const StreamMonitor = consumers({ due: { log: ({ payload }) => console.log("fired " + payload.key) } });`;
    await app.deploy(mainRedis(await app.startRedis()), { code });
    const store = app.client().store("orders");
    const hold = (key: string, at: number) =>
      store.batch([{ put: { key, value: 1, timer: { topic: "due", at } } }]);
    const fired = () => app.log.filter((line) => line.startsWith("fired "));
    const at = Date.now() + 8_000;
    await hold("restored", at);
    const { undo: bookmark } = await plan(app, null, true);
    await store.delete("restored");
    await hold("undone", Date.now());
    await expect.poll(fired, { timeout: 30_000 }).toContain("fired undone");
    await expect
      .poll(
        async () =>
          (await unwrap(app.client().request("GET /bloom-sstable/stores/{store}/stats", { path })))
            .outbox,
        { timeout: 30_000 },
      )
      .toEqual([]);
    const { plan: name } = await plan(app, bookmark);
    // As if the canceled timer's alarm had passed, so that only the rewind can wake the store.
    await callObject(app, "main/orders", "dropAlarm");
    app.log.length = 0;
    // One call, without the retry that would start the object again.
    await expect(
      callObject(app, "main/orders", "applyRewind", name, Date.now() + 60_000),
    ).rejects.toThrow();
    await expect.poll(fired, { timeout: 30_000 }).toEqual(["fired restored"]);
    expect(await store.entry("restored")).toMatchObject({ timer: { topic: "due", at } });
    expect(await store.get("undone")).toBeNull();
  });
});

it("smoke proves a rewind on a throwaway store, and only warns about times", async ({
  app,
  expect,
}) => {
  await app.deploy({}, { code: WITH_HISTORY });
  expect(await smoke(app)).toMatch(/(\d) of \1$.*^warning: rewind works with --mark/ms);
  expect(await Array.fromAsync(app.client().stores())).toHaveLength(1);
});
