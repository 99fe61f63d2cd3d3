/** @module The console reports only what has happened, and changes only what the operator saw, in a real browser. */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { writeApp } from "../../../local/cli/dev/app-file.ts";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { createClient } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { command, confirm, dismissErrorDialog, press } from "./data-steps.ts";
import { type DeployedConsole, deployConsole } from "./deployed.ts";
import { useConsole, WAIT_MS } from "./in-browser.ts";

const POLICY = "/rate-limiting/policies/{policy}";
const BOARD = "/leaderboard/boards/{board}";
const GROUP = "/line-streams/topics/{topic}/groups/{group}";
const CONFLICT = "Someone else has changed or deleted";

describe("the console", { tags: "browser" }, () => {
  const { dataDir, started, newProfile, open } = useConsole();
  const client = () => createClient({ ...addressOf(started.stack), deadlineMs: 30_000 });

  async function show(place: string): Promise<Page> {
    const page = await open(place);
    onTestFinished(() => page.close());
    return page;
  }

  /** A page in a browser profile that no other test shares. */
  async function visit(url: string): Promise<Page> {
    const profile = await newProfile();
    onTestFinished(() => profile.close());
    profile.setDefaultTimeout(WAIT_MS);
    const page = await profile.newPage();
    await page.goto(url);
    return page;
  }

  it.for([undefined, 5])("raises what a token bucket with the burst %s allows", async (burst) => {
    const [kv, path] = [client(), { policy: `bucket-${burst}` }];
    const policy = {
      algorithm: "token-bucket",
      limit: 3,
      windowMs: 3_600_000,
      onError: "closed",
    } as const;
    await unwrap(
      kv.request(`PUT ${POLICY}`, { path, body: { ...policy, ...(burst && { burst }) } }),
    );
    const check = async (key: string) =>
      (await kv.request(`POST ${POLICY}/check`, { path, body: { key } })).data?.allowed === true;
    await check("known");
    const page = await show(`rate-limiting/data/${path.policy}`);
    await command(page, "Change the limit", { Requests: "12" });
    await page.getByText(`The limit of ${path.policy} is 12 now.`).waitFor();
    for (const key of ["known", "new"]) {
      let allowed = 0;
      while (allowed < 20 && (await check(key))) allowed += 1;
      expect(allowed, key).toBe(12);
    }
  });

  it("stays signed out in a tab that was showing another page", async () => {
    const { url, key } = started.stack;
    const first = await visit(`${url}/#key=${key}`);
    await first.getByRole("button", { name: "Sign out" }).waitFor();
    const second = await first.context().newPage();
    await second.goto(`${url}/#/leaderboard/data`);
    await second.getByRole("link", { name: "How it works" }).click();
    await second.locator(".lesson").waitFor();
    await press(first, "Sign out");
    await first.getByLabel("API key").waitFor();
    await second.goBack();
    await second.locator(".sign-in, header button").waitFor();
    expect(await second.getByLabel("API key").count()).toBe(1);
    expect(await second.evaluate("JSON.stringify(sessionStorage)")).not.toContain(key);

    await first.getByLabel("API key").fill(key);
    await press(first, "Sign in");
    await first.getByRole("button", { name: "Sign out" }).waitFor();
    await second.reload();
    await second.getByRole("button", { name: "Sign out" }).waitFor();
  });

  it("says that a session had already ended, and leaves a later one alone", async () => {
    const kv = client();
    const signIn = (device: string) =>
      unwrap(kv.request("POST /session-store/sessions", { body: { userId: "ann", device } }));
    const { publicId } = await signIn("phone");
    await signIn("laptop");
    const page = await show("session-store/data/ann");
    const phone = page.getByRole("row", { name: "phone" });
    await phone.getByRole("button", { name: "End" }).press("Enter");
    await kv.sessions("ann").end(publicId);
    await confirm(page);
    await page.getByText("This session had already ended.").waitFor();
    await phone.waitFor({ state: "detached" });

    await press(page, "End all sessions");
    await page.getByText("ann is signed out of 1 session,").waitFor();
    await signIn("tablet");
    await confirm(page);
    await page.getByText("Ended 1 session. ann has signed in again").waitFor();
    expect(await kv.sessions("ann").list()).toMatchObject([{ device: "tablet" }]);
  });

  it("neither revives a removed member, nor claims to remove one", async () => {
    const [kv, path] = [client(), { board: "cup", member: "ann" }];
    const board = kv.leaderboard("cup", { mode: "best", windows: ["daily"] });
    const remove = () => unwrap(kv.request(`DELETE ${BOARD}/members/{member}`, { path }));
    await board.submit("ann", 7);
    const page = await show("leaderboard/data/cup/previous-daily/ann");
    await press(page, "Set the score");
    await page.getByLabel("New score").fill("9");
    await remove();
    await confirm(page);
    await dismissErrorDialog(page, CONFLICT);
    const query = { window: "daily", period: "previous" } as const;
    expect((await unwrap(kv.request(`GET ${BOARD}/top`, { path, query }))).total).toBe(0);

    await board.submit("ann", 7);
    await page.getByRole("link", { name: "All time" }).click();
    await press(page, "Remove");
    await remove();
    await confirm(page);
    await dismissErrorDialog(page, "ann was already removed.");
  });

  it("empties no board and deletes no topic that has grown since it asked", async () => {
    const kv = client();
    const board = kv.leaderboard("league", { mode: "best" });
    await board.submit("ann", 7);
    const page = await show("leaderboard/data/league");
    await page.getByText("Empty or delete the board").click();
    await press(page, "Remove all entries");
    await page.getByText("The scores of 1 member will be removed").waitFor();
    await board.submit("ben", 8);
    await confirm(page);
    await dismissErrorDialog(page, CONFLICT);
    await page.getByText("2 members.").waitFor();

    await kv.topic("news").send(1);
    const topic = await show("line-streams/data/news");
    await press(topic, "Delete news");
    await kv.topic("news").send(2);
    await confirm(topic);
    await dismissErrorDialog(topic, CONFLICT);
    await topic.getByText("2 messages in").waitFor();
  });

  describe("with a read-only key for the full service", () => {
    const READ_KEY = "key-of-a-reader";
    const FAILED = "line-streams/data/orders/mail";
    let deployed: DeployedConsole;
    beforeAll(async () => {
      const sha256 = createHash("sha256").update(READ_KEY).digest("hex");
      const reader = { id: "reader", sha256, tenant: "main", scopes: ["read"] };
      deployed = await deployConsole(dataDir, { API_KEYS_2: JSON.stringify([reader]) });
      // This Worker is another instance, with its own data.
      const kv = createClient({ url: deployed.url, key: started.stack.key, deadlineMs: 30_000 });
      const path = { topic: "orders", group: "mail" };
      await unwrap(kv.request(`PUT ${GROUP}`, { path, body: { from: "earliest" } }));
      for (const card of ["secret-1", "secret-2"])
        await kv.topic("orders").send({ card }, { key: card });
      const poll = { consumer: "ann", max: 2, waitMs: 0 };
      const { messages } = await unwrap(kv.request(`POST ${GROUP}/poll`, { path, body: poll }));
      expect(messages).toHaveLength(2);
      const receipts = messages.map(({ receipt }) => receipt);
      const body = { receipts, permanent: true, error: "secret-error" };
      await unwrap(kv.request(`POST ${GROUP}/nack`, { path, body }));
      return () => deployed.stop();
    });

    async function expectReadOnly(page: Page): Promise<void> {
      await page.getByText("read-only API key").waitFor();
      await page.evaluate(`location.hash = "#/${FAILED}"`);
      const letters = page.getByRole("region", { name: "Dead letters of mail" });
      await letters.getByText("Failed permanently on").nth(1).waitFor();
      expect(await page.content()).not.toContain("secret-");
      const buttons = new Set(await page.locator("main").getByRole("button").allInnerTexts());
      expect([...buttons].filter((label) => label !== "Refresh")).toEqual(["Search"]);
    }

    it("lists dead letters without their contents, and offers no change", async () => {
      await expectReadOnly(await visit(`${deployed.url}/#key=${READ_KEY}`));
    });

    it("takes it from KV_KEY, even if the target is the app that dev is running", async () => {
      const data = await createTempDir();
      writeApp(data, { url: deployed.url, key: started.stack.key });
      const args = [
        join(ROOT, "local/cli/console/main.ts"),
        "--target",
        deployed.url,
        "--data",
        data,
      ];
      const running = spawn(process.execPath, args, { env: { ...process.env, KV_KEY: READ_KEY } });
      onTestFinished(() => void running.kill());
      let output = "";
      running.stdout.on("data", (text) => (output += text));
      const link = await vi.waitUntil(() => /Console: (\S+)\n/.exec(output)?.[1], WAIT_MS);
      await expectReadOnly(await visit(link));
    });
  });

  it("names the lag that prevents a failover", async () => {
    const { faults, key } = started.stack;
    const kv = client();
    await kv.shards.set("cart", 1);
    const { shard } = await unwrap(
      kv.request("GET /sharding-replica/shards/locate", { query: { key: "cart" } }),
    );
    const { shards } = await unwrap(kv.request("GET /sharding-replica/shards"));
    const replica = shards.find(({ id }) => id === shard)?.replicas[0]?.id;
    const { ok } = await fetch(`${faults.url}/faults`, {
      method: "POST",
      headers: { Authorization: `Bearer ${key}`, "Content-Type": "application/json" },
      body: JSON.stringify({ target: replica, kind: "lag", delayMs: 30_000 }),
    });
    expect(ok).toBe(true);
    await kv.shards.set("cart", 2);
    const page = await show("sharding-replica/data");
    await page.getByText("Shards", { exact: true }).click();
    await command(page, `Fail over ${shard}`);
    const problem = await page.getByRole("dialog").getByRole("alert").innerText();
    expect(problem).toMatch(new RegExp(`"${replica}" lags by \\d+ s. Nothing was promoted.`));
  });
});
