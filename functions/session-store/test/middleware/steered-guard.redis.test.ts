/**
 * Of all that a visitor controls, only her valid cookies decide whom a check admits. Generated apps, in two Workers, get
 * each request plainly and then tampered with. Every check that lets the second one pass must see what it saw before.
 */
import { type IncomingMessage, request } from "node:http";
import fc from "fast-check";
import { type Miniflare, Response as SpyResponse } from "miniflare";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";

/** Builds an app from the steps in the URL. Each check that passes adds what it saw to the response's header `Seen`. */
const APP = `
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { mount } from "hono/mount";
import { proxy } from "hono/proxy";
import { session, signInOrThrow, withSession, withVisitor } from "../../index.ts";

const deadlineMs = 10_000;
const optionsOf = ({ tenant }) => ({ deadlineMs, ...(tenant && { tenant: () => tenant }) });
const nameOf = (current) => (current ? current.userId + "@" + current.tenant : "nobody");
function withSeen(name, response) {
  const copy = new Response(response.body, response);
  copy.headers.set("Seen", (name + " " + (copy.headers.get("Seen") ?? "")).trim());
  return copy;
}

function build([step, ...rest], app = new Hono()) {
  const inner = (c, request = c.req.raw) => build(rest).fetch(request, c.env, c.executionCtx);
  const end = (handler) => app.all("*", (_, next) => next(), handler);
  switch (step.kind) {
    case "optional":
    case "required":
      app.use(session({ ...optionsOf(step), optional: step.kind === "optional" }), async (c, next) => {
        const name = nameOf(c.get("session"));
        await next();
        c.header("Seen", (name + " " + (c.res.headers.get("Seen") ?? "")).trim());
      });
      return build(rest, app);
    case "bodyLimit":
      return build(rest, app.use(bodyLimit({ maxSize: 1_000 })));
    case "withSession":
      return end((c) =>
        withSession(c.req.raw, c.env, async (visitor) => withSeen(nameOf(visitor.session), await inner(c)), optionsOf(step)));
    case "withVisitor":
      return end(async (c) => {
        const request = { headers: c.req.raw.headers, cookies: new Map() };
        return withSeen(await withVisitor(request, c.env, (visitor) => nameOf(visitor.session), optionsOf(step)), await inner(c));
      });
    case "fetch":
      return end((c) => inner(c));
    case "mount":
      return end(mount((...args) => build(rest).fetch(...args)));
    case "worker":
    case "proxy":
    case "ownCf":
      return end(async (c) => {
        const url = new URL(c.req.url);
        url.searchParams.set("steps", JSON.stringify(rest));
        const { raw } = c.req;
        if (step.kind === "proxy") return await proxy(url, { raw, customFetch: (sent) => c.env.OTHER.fetch(sent) });
        const init = step.kind === "ownCf" ? { cf: { cacheTtl: 0 } } : undefined;
        const response = await c.env.OTHER.fetch(new Request(url, raw), init);
        return new Response(response.body, response);
      });
    case "page":
      return end((c) => c.text("page"));
    case "visitorSignIn":
      return end((c) =>
        withSession(c.req.raw, c.env, (visitor) => visitor.signInOrThrow({ userId: "ann" }).then(() => new Response()), { deadlineMs }));
    case "echo":
      return end(async (c) => c.text("", 200, { Seen: "body:" + (await c.req.text()).length }));
    case "signIn":
      return end(async (c) => {
        await signInOrThrow(c, { userId: crypto.randomUUID() });
        return c.text("welcome");
      });
    case "spy":
      return end((c) => c.env.SPY.fetch(c.req.url, { headers: c.req.raw.headers }));
  }
}

export default {
  fetch: (request, env, ctx) =>
    build(JSON.parse(new URL(request.url).searchParams.get("steps"))).fetch(request, env, ctx),
};
`;

interface Step {
  kind: string;
  tenant?: string | undefined;
}
interface Sent {
  cookie: string;
  headers?: Record<string, string>;
  isChunked?: boolean;
  method?: string;
}

const HEADER = "Kv-Guarded-Tenant";
const TENANTS = ["north", "south", "main"];
const BODY = "a short body";

let miniflare: Miniflare;
let origin: string;
/** A third party to which the app forwards its request's headers. */
let spy: (headers: Headers) => Promise<void>;

beforeAll(async () => {
  const code = await bundleSource(APP, { dir: import.meta.dirname });
  const INSTANCE = `steered-${crypto.randomUUID().slice(0, 8)}`;
  const SPY = async ({ headers }: { headers: Iterable<[string, string]> }) => {
    await spy(new Headers([...headers]));
    return new SpyResponse("thanks");
  };
  const worker = (name: string, OTHER: string) => ({
    ...moduleWorker(code),
    name,
    bindings: { ...inject("workerBindings"), INSTANCE },
    serviceBindings: { OTHER, SPY },
  });
  miniflare = startMiniflare([worker("front", "back"), worker("back", "front")], QUIET);
  origin = (await miniflare.ready).origin;
});
afterAll(() => miniflare?.dispose());

async function send(steps: readonly Step[], { cookie, headers, isChunked, method = "POST" }: Sent) {
  const query = new URLSearchParams({ steps: JSON.stringify(steps) });
  const framing = isChunked
    ? { "Transfer-Encoding": "chunked" }
    : { "Content-Length": BODY.length };
  // Cloudflare sets `CF-Ray`, whatever the visitor sends.
  const fixed = { Cookie: cookie, Origin: origin, "CF-Ray": crypto.randomUUID() };
  // A connection is not reused, because the Worker may close it if it leaves a body unread.
  const options = { method, headers: { ...headers, ...framing, ...fixed }, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${origin}/?${query}`, options, resolve).on("error", reject).end(BODY);
  });
  response.destroy();
  const created = response.headers["set-cookie"]?.[0]?.split(";")[0];
  const seen = response.headers["seen"]?.toString().split(" ") ?? [];
  if (created) seen.push(`joined:${created.split("+")[2]}`);
  return { status: response.statusCode, seen, created };
}

async function signIn(tenant: string | undefined): Promise<string> {
  if (tenant === undefined) return "";
  const { created } = await send([{ kind: "optional", tenant }, { kind: "signIn" }], {
    cookie: "",
  });
  expect(created).toContain(`+${tenant}+`);
  return `${created}`;
}

/** Sends a request with the headers that a guard of `tenant` has added to another, which may still be in flight. */
async function replay(steps: readonly Step[], sent: Sent, tenant: string, isInFlight: boolean) {
  let again = () => send(steps, sent);
  let result: ReturnType<typeof send> | undefined;
  spy = async (leaked) => {
    const headers = Object.fromEntries([...leaked].filter(([name]) => name.startsWith("kv-guard")));
    expect(headers[HEADER.toLowerCase()]).toBe(tenant);
    again = () => send(steps, { ...sent, headers });
    if (isInFlight) result = again();
    await result;
  };
  const forged = { ...sent, headers: { [HEADER]: "other" } };
  expect((await send([{ kind: "optional", tenant }, { kind: "spy" }], forged)).status).toBe(200);
  return await (result ?? again());
}

const tenant = fc.constantFrom(...TENANTS);
const check = fc.record({
  kind: fc.constantFrom("optional", "optional", "required", "withSession", "withVisitor"),
  tenant: fc.option(tenant, { nil: undefined, freq: 2 }),
});
const hop = fc.record({ kind: fc.constantFrom("fetch", "mount", "bodyLimit", "worker") });
const app = fc
  .tuple(
    fc.array(fc.tuple(check, fc.array(hop, { maxLength: 2 })), { minLength: 2, maxLength: 4 }),
    fc.constantFrom("page", "signIn"),
  )
  .map(([checks, kind]): Step[] => [...checks.flat(2), { kind }]);

const tampering = fc.record({
  header: fc.oneof(
    fc.constant(undefined),
    fc.record({ forged: fc.constantFrom(...TENANTS, "(none)", ""), hasId: fc.boolean() }),
    fc.record({ replayed: tenant, isInFlight: fc.boolean() }),
  ),
  invalidCookie: fc.option(tenant, { nil: undefined, freq: 2 }),
  isChunked: fc.boolean(),
});
type Tampering = typeof tampering extends fc.Arbitrary<infer Value> ? Value : never;

function sendTampered(
  steps: Step[],
  valid: string,
  { header, invalidCookie, isChunked }: Tampering,
) {
  const invalid = `; sid=1+k1+${invalidCookie}+${"0".repeat(32)}+${"A".repeat(22)}+${"A".repeat(43)}+${"A".repeat(43)}`;
  const sent = { cookie: invalidCookie ? valid + invalid : valid, isChunked };
  if (header === undefined) return send(steps, sent);
  if ("replayed" in header) return replay(steps, sent, header.replayed, header.isInFlight);
  const id = header.hasId ? { "Kv-Guard-Id": crypto.randomUUID() } : {};
  return send(steps, { ...sent, headers: { [HEADER]: header.forged, ...id } });
}

/** Each session has its own user, so name the request's. */
const asAnn = (seen: string[]) => seen.map((name) => name.replace(/^[^@]*@/, "ann@"));

async function compare(steps: Step[], own: string | undefined, attempts: readonly Tampering[]) {
  // A sign-in ends the request's session.
  const shared = steps.at(-1)?.kind === "page" ? await signIn(own) : undefined;
  const plain = await send(steps, { cookie: shared ?? (await signIn(own)) });
  expect([200, 400, 401]).toContain(plain.status);
  const outcomes = [];
  for (const attempt of attempts) {
    const { status, seen } = await sendTampered(steps, shared ?? (await signIn(own)), attempt);
    expect([plain.status, 400, 401]).toContain(status);
    const expected = status === 200 ? plain.seen : plain.seen.slice(0, seen.length);
    expect(asAnn(seen)).toEqual(asAnn(expected));
    outcomes.push(status === plain.status ? "same" : `rejected with ${status}`);
  }
  return outcomes;
}

const UNTOUCHED = { header: undefined, invalidCookie: undefined, isChunked: false };
const stepsOf = (text: string): Step[] =>
  text.split(" ").map((step) => ({ kind: `${step.split(":")[0]}`, tenant: step.split(":")[1] }));

describe("a visitor cannot steer the tenant's guard", () => {
  it("in a generated app", async () => {
    const outcomes = new Set();
    const own = fc.option(tenant, { nil: undefined });
    const attempts = fc.array(tampering, { minLength: 3, maxLength: 3 });
    const property = fc.asyncProperty(app, own, attempts, async (...args) => {
      for (const outcome of await compare(...args)) outcomes.add(outcome);
    });
    await fc.assert(property, { numRuns: 200 });
    expect([...outcomes].sort()).toEqual(["rejected with 400", "rejected with 401", "same"]);
  });

  it.for([
    "optional optional:north page",
    "withVisitor withSession:north page",
    "withSession:north bodyLimit optional page",
  ])("with a forged or replayed header in %s", async (text) => {
    const headers = [
      { forged: "south", hasId: true },
      { replayed: "south", isInFlight: false },
      { replayed: "south", isInFlight: true },
    ];
    const attempts = headers.map((header) => ({ ...UNTOUCHED, header }));
    const outcomes = await compare(stepsOf(text), "north", attempts);
    expect(new Set(outcomes)).toEqual(new Set(["rejected with 401"]));
  });

  it.for([
    ["optional:north fetch bodyLimit optional signIn", undefined, 400],
    ["withSession:north bodyLimit optional signIn", undefined, 400],
    ["withSession:south bodyLimit optional page", "north", 401],
    ["withSession:south bodyLimit withVisitor page", "north", 401],
    ["withSession:south bodyLimit withSession:north optional page", "north", 401],
  ] as const)("with a chunked body in %s", async ([text, own, status]) => {
    const outcomes = await compare(stepsOf(text), own, [{ ...UNTOUCHED, isChunked: true }]);
    expect(outcomes).toEqual([`rejected with ${status}`]);
  });
});

describe("the guard of one Worker", () => {
  it.for([
    ["optional:north worker optional signIn", 400, undefined],
    ["withSession:north worker visitorSignIn", 400, undefined],
    ["optional:north worker optional:main mount signIn", 200, "main"],
    ["optional:north worker optional:north signIn", 200, "north"],
  ] as const)("judges the sign-in of another in %s", async ([text, status, tenant]) => {
    const response = await send(stepsOf(text), { cookie: "" });
    expect([response.status, response.created?.split("+")[2]]).toEqual([status, tenant]);
  });

  it.for(["GET", "POST"])("leaves a %s its body when it copies it", async (method) => {
    const { seen } = await send(stepsOf("optional:south echo"), {
      cookie: await signIn("north"),
      method,
    });
    expect(seen).toEqual(["nobody", `body:${BODY.length}`]);
  });

  it.for(["proxy", "ownCf"])(
    "serves a guest behind %s only if the next names its tenant",
    async (way) => {
      const sent = { cookie: await signIn("north") };
      const through = (check: string) => send(stepsOf(`optional:south ${way} ${check} page`), sent);
      expect((await through("optional")).status).toBe(401);
      expect(await through("optional:south")).toMatchObject({
        status: 200,
        seen: ["nobody", "nobody"],
      });
    },
  );

  it("hides another tenant's session in the next, without rejecting the request", async () => {
    const steps = stepsOf("optional:south worker optional mount withSession optional:north page");
    const { status, seen } = await send(steps, { cookie: await signIn("north") });
    expect([status, ...asAnn(seen)]).toEqual([200, "nobody", "nobody", "nobody", "ann@north"]);
  });
});
