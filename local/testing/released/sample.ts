/**
 * @module
 * The data that a release stores in its fixture, and that `stored-data.test.ts` expects to find. Only data in the main
 * Redis database may expire or wait for a time, because `stored-data.ts` adjusts no other timestamps.
 */
import { type Client, createClient } from "../../../shared/client/index.ts";
import type { StackFile } from "../../stack/stack-file.ts";

/** What the release returned, and a program may still hold after the upgrade. */
export interface Sample {
  /** The version of the key `profile`, by pattern. */
  readonly versions: Readonly<Record<string, string>>;
  readonly fence: number;
  readonly cookie: string;
  /** A cookie that ends with the browser. Missing before 0.17.0. */
  readonly browserCookie?: string;
}

const DAY_MS = 86_400_000;

export const PROFILE = { name: "Zoë", tags: ["a", 1, null] };
export const RULE = { algorithm: "gcra", limit: 10, windowMs: DAY_MS } as const;
/** A value that is cached with these options expires at once, and can be served stale for a day. */
export const STALE_FOR_A_DAY = { ttlMs: 1, staleWhileRevalidateMs: DAY_MS };
/** An operator's change to a policy that the code declares as `RULE`. */
export const RAISED_RULE = { ...RULE, limit: 50, onError: "closed" } as const;
export const GROUP = { topic: "orders", group: "mails" };
export const PAUSED_GROUP = { topic: "refunds", group: "payouts" };
export const REDRIVEN_GROUP = { topic: "exports", group: "uploads" };
export const OUTBOX = { store: "invoices", topic: "receipts", group: "mails" };
export const TIMERS = { store: "holds", topic: "due-holds", keys: ["in a table", "in the log"] };
export const ERASED_STORE = "erased";
export const HALF_RESTORED_STORE = "half-restored";
export const IMPORT = {
  run: "first",
  source: "backup",
  mode: "restore",
  lines: 1,
  keptKeys: [],
} as const;
export const RESOURCE = { space: "billing", resource: "ledger" };

export const clientOf = ({ url, key }: StackFile): Client =>
  createClient({ url, key, deadlineMs: 60_000 });

export const keyValuePatterns = (kv: Client) => ({
  "bloom-sstable": kv.store("users"),
  "cache-aside": kv.items,
  "coordinator-ring": kv.ring,
  "quorum-consistency": kv.quorum,
  "sharding-replica": kv.shards,
});

export async function storeSample(stack: StackFile): Promise<Sample> {
  const kv = clientOf(stack);
  const versions = await storeValues(kv);
  await storeIdlePromise(stack);
  await kv.cached("price", () => 12, { ttlMs: DAY_MS });
  await kv.cached("rate", () => 3, STALE_FOR_A_DAY);

  const fence = await kv.lock("invoices", (held) => held.fence);
  const check = { path: RESOURCE, body: { fence } };
  dataOf(await kv.request("POST /distributed-lock/{space}/fences/{resource}/check", check));

  await kv.rateLimit("stored", RULE).check("ann", { cost: 3 });
  await kv.limiter({ name: "inline", ...RULE }).check("ann", { cost: 4 });
  await kv.rateLimit("raised", RULE).check("ann");
  const raise = { path: { policy: "raised" }, body: RAISED_RULE };
  dataOf(await kv.request("PUT /rate-limiting/policies/{policy}", raise));

  const arena = kv.leaderboard("arena", { mode: "increment", tie: "earliest" });
  for (const [member, score] of Object.entries({ zoe: 20, ann: 20, bob: 5 }))
    await arena.submit(member, score);

  await storeMessages(kv);
  await storePausedGroup(kv);
  await storeRedrivenMessage(kv);
  await storeUnsentMessage(kv);
  await storeTimers(kv);
  await storeImportState(kv);
  const cookie = await storeSession(stack, { userId: "ann" });
  const browserCookie = await storeSession(stack, { userId: "zoe", endsWithBrowser: true });
  return { versions, fence, cookie, browserCookie };
}

async function storeValues(kv: Client): Promise<Sample["versions"]> {
  const versions: Record<string, string> = {};
  const patterns = Object.entries(keyValuePatterns(kv));
  for (const [id, values] of patterns) {
    versions[id] = (await values.set("profile", PROFILE)).version;
    await values.set("deleted", 1);
  }
  // The sorted store now has these keys in a table, and gets the following writes in its log.
  dataOf(
    await kv.request("POST /bloom-sstable/stores/{store}/flush", { path: { store: "users" } }),
  );
  for (const [, values] of patterns) {
    await values.delete("deleted");
    await values.set("visits", 7);
  }
  return versions;
}

/** A rejected write without an idempotency key leaves an idle promise on the quorum's key `profile`. */
async function storeIdlePromise({ url, key }: StackFile): Promise<void> {
  const headers = { Authorization: `Bearer ${key}`, "If-None-Match": "*" };
  const init = { method: "PUT", headers, body: "rejected" };
  const response = await fetch(`${url}/quorum-consistency/keys/profile`, init);
  if (response.status !== 412) throw new Error(await response.text());
}

/** Leaves one message in each state. Its payload names the state. */
async function storeMessages(kv: Client): Promise<void> {
  const path = GROUP;
  const route = "/line-streams/topics/{topic}/groups/{group}";
  const topic = kv.topic(path.topic, { partitions: 2 });
  const deliver = async (payload: string) => {
    await topic.send(payload);
    const { messages } = dataOf(
      await kv.request(`POST ${route}/poll`, {
        path,
        body: { consumer: "old", max: 1, waitMs: 0 },
      }),
    );
    return { receipts: messages.map(({ receipt }) => receipt) };
  };
  await topic.send("delayed", { delayMs: DAY_MS, idempotencyKey: "reminder" });
  const definition = { from: "earliest", visibilityMs: 5_000 } as const;
  dataOf(await kv.request(`PUT ${route}`, { path, body: definition }));
  dataOf(await kv.request(`POST ${route}/ack`, { path, body: await deliver("acknowledged") }));
  const failure = { ...(await deliver("dead")), permanent: true, error: "no such user" };
  dataOf(await kv.request(`POST ${route}/nack`, { path, body: failure }));
  await deliver("pending");
  await topic.send("unread");
}

/** Pauses the group for the second time, so that it also records when it was last resumed. */
async function storePausedGroup(kv: Client): Promise<void> {
  const topic = kv.topic(PAUSED_GROUP.topic);
  const group = topic.group(PAUSED_GROUP.group, { from: "earliest" });
  await topic.send("held");
  await group.pause();
  await group.resume();
  await group.pause();
}

/** Leaves a message that has been a dead letter, and so also has its first ID. */
async function storeRedrivenMessage(kv: Client): Promise<void> {
  const path = REDRIVEN_GROUP;
  const route = "/line-streams/topics/{topic}/groups/{group}";
  await kv.topic(path.topic).send("redriven");
  dataOf(await kv.request(`PUT ${route}`, { path, body: { from: "earliest" } }));
  const poll = { path, body: { consumer: "old", max: 1, waitMs: 0 } };
  const { messages } = dataOf(await kv.request(`POST ${route}/poll`, poll));
  const body = { receipts: messages.map(({ receipt }) => receipt), permanent: true };
  dataOf(await kv.request(`POST ${route}/nack`, { path, body }));
  await kv.topic(path.topic).group(path.group).redrive();
}

/** Leaves a batch's message in its store, because the topic is full. */
async function storeUnsentMessage(kv: Client): Promise<void> {
  const topic = kv.topic(OUTBOX.topic, { partitions: 1, maxLength: 1 });
  await topic.group(OUTBOX.group, { from: "earliest" }).deadLetters();
  await topic.send("first");
  const send = [{ topic: OUTBOX.topic, payload: "unsent" }];
  await kv.store(OUTBOX.store).batch([{ put: { key: "invoice", value: 1 } }], { send });
}

/** They may be due by the time that they are read, which leaves their keys as they are. */
async function storeTimers(kv: Client): Promise<void> {
  const { store, topic, keys } = TIMERS;
  for (const [index, key] of keys.entries()) {
    const at = Date.now() + 365 * DAY_MS;
    await kv.store(store).set(key, at, { timer: { topic, at } });
    if (index === 0)
      dataOf(await kv.request("POST /bloom-sstable/stores/{store}/flush", { path: { store } }));
  }
}

/** Leaves a store that has been erased, and one whose import is unfinished. */
async function storeImportState(kv: Client): Promise<void> {
  await kv.store(ERASED_STORE).set("secret", 1);
  await kv.store(ERASED_STORE).destroy();
  const start = { path: { store: HALF_RESTORED_STORE }, body: IMPORT };
  dataOf(await kv.request("PUT /bloom-sstable/stores/{store}/import", start));
}

/** Signs a user in, fills her cart, and returns her cookie. */
async function storeSession(
  { url, key }: StackFile,
  signIn: { readonly userId: string; readonly endsWithBrowser?: boolean },
): Promise<string> {
  const post = async (path: string, given: Record<string, string>, body: object) => {
    const headers = { ...given, "Content-Type": "application/json", Origin: url };
    const init = { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(`${url}/session-store/${path}`, init);
    if (!response.ok) throw new Error(await response.text());
    return response.headers;
  };
  const session = { ...signIn, device: "phone", data: PROFILE };
  const created = await post("sessions", { Authorization: `Bearer ${key}` }, session);
  const cookie = created.get("Set-Cookie")?.split(";")[0] ?? "";
  await post("session/cart/pen/add", { Cookie: cookie }, { quantity: 2 });
  return cookie;
}

function dataOf<Data>({ data, error }: { data?: Data | undefined; error?: unknown }): Data {
  if (data === undefined) throw new Error(`The sample was not stored: ${JSON.stringify(error)}`);
  return data;
}
