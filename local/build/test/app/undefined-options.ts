/**
 * @module
 * A Worker that passes `undefined` for every option that may be undefined. It fails to compile until each new option is added here.
 */
import {
  type CallOptions,
  type ClientOptions,
  createClient,
  type GroupConsumeOptions,
  type LockOptions,
  type Refused,
} from "edge-kv-patterns/client";
import { distributedLock } from "edge-kv-patterns/distributed-lock";
import { lineStreams, type MountOptions } from "edge-kv-patterns/line-streams";
import {
  type InlinePolicy,
  type InlineQuota,
  type RateLimitOptions,
  rateLimit,
} from "edge-kv-patterns/rate-limiting";
import {
  type SessionOptions,
  type SessionVariables,
  type SignIn,
  session,
  signInOrThrow,
} from "edge-kv-patterns/session-store";
import { type Env, Hono } from "hono";

export * from "edge-kv-patterns/durable-objects";

type LeftOut<Options> = {
  [Name in Exclude<keyof Options, "tenant"> as object extends Pick<Options, Name>
    ? Name
    : never]-?: undefined;
};

const none = undefined;
const ofClient: LeftOut<Omit<ClientOptions, "fetch">> = {
  key: none,
  deadlineMs: none,
};
const ofCall: LeftOut<CallOptions> = { deadlineMs: none, signal: none };
const ofLock: LeftOut<Omit<LockOptions, "space">> = {
  owner: none,
  ttlMs: none,
  waitMs: none,
  maxHoldMs: none,
  holders: none,
  holdUntilBodyEnds: none,
  signal: none,
};
const ofConsume: LeftOut<GroupConsumeOptions> = {
  parallel: none,
  consumer: none,
  retryMs: none,
  timeoutMs: none,
  signal: none,
  onError: none,
};
const ofMount: LeftOut<MountOptions> = { caller: none };
const ofPolicy: LeftOut<InlinePolicy> = { burst: none, onError: none, revision: none };
const ofQuota: LeftOut<InlineQuota> = {
  onError: none,
  revision: none,
  timeZone: none,
  resetDay: none,
};
const ofLimiter: Omit<LeftOut<RateLimitOptions<Env>>, "apiKey" | "user" | "address" | "cost"> = {
  access: none,
  onLimited: none,
  logOnly: none,
  timeoutMs: none,
};
const ofSession: LeftOut<SessionOptions<{ Variables: SessionVariables }>> = {
  guests: none,
  origins: none,
  allowOrigin: none,
  onNoSession: none,
  renew: none,
  deadlineMs: none,
};
const ofSignIn: LeftOut<SignIn> = {
  adopt: none,
  origins: none,
  allowOrigin: none,
  guest: none,
  data: none,
  device: none,
  idleMs: none,
  absoluteMs: none,
  endsWithBrowser: none,
};

const caller = () => ({ tenant: "shop", scopes: ["read", "write"] as const });
const inside = new Hono()
  .route("/distributed-lock", distributedLock({ caller }))
  .route("/line-streams", lineStreams({ caller }));

const policies = [
  { name: "a", algorithm: "gcra", limit: 9, windowMs: 9_000, ...ofPolicy },
  { name: "b", algorithm: "quota", limit: 9, period: "day", ...ofQuota },
] as const;

const app = new Hono()
  .get("/client", async (c) => {
    const fetch = async (url: string, init: RequestInit) =>
      inside.fetch(new Request(url, init), c.env, c.executionCtx);
    const kv = createClient({ url: "https://inside", fetch, ...ofClient });
    const name = crypto.randomUUID();
    const held = await kv.lock(name, async () => "held", ofLock);
    const path = { topic: name };
    const { error } = await kv.request("PUT /line-streams/topics/{topic}", {
      path,
      body: { partitions: 1, maxLength: none, retentionMs: none },
      ...ofCall,
    });
    const ended = await kv
      .topic(name)
      .group("missing")
      .consume(async () => {}, ofConsume)
      .catch(({ problem }: Refused) => problem.code);
    return c.json([held, error ?? "put", ended]);
  })
  .get("/limited", rateLimit({ policies, ...ofLimiter }), (c) => c.text("passed"))
  .post("/sign-in", session({ optional: true }), async (c) => {
    const first = await signInOrThrow(c, { userId: "ann", ...ofSignIn });
    const second = await signInOrThrow(c, { userId: "ann", ...ofSignIn, data: { theme: none } });
    return c.json([first.kind, second.kind]);
  })
  .get("/my", session(ofSession), (c) => c.text(c.get("session").userId))
  .route("/keyed", lineStreams(ofMount));

export default app;
