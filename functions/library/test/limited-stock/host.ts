/** @module Hosts the recipe's Worker, supplies the functions that it leaves to the reader, and can cut its isolate off. */
import { patterns } from "../../index.ts";

type Stub = Record<string, (...args: unknown[]) => Promise<unknown>>;
type Namespace = { getByName(name: string): Stub };
type Bindings = Record<"SSTABLE_STORE" | "STREAM_MONITOR", Namespace>;

interface Recipe {
  fetch(
    request: Request,
    env: Bindings,
    context: Pick<ExecutionContext, "waitUntil">,
  ): Promise<Response>;
  scheduled(controller: null, env: Bindings): Promise<void>;
}

const emailed: unknown[] = [];
export const emailTicket = (order: unknown) => void emailed.push(order);
export const authenticate = ({ url }: Request) => ({ id: new URL(url).searchParams.get("user") });

export function host(recipe: Recipe): ExportedHandler<Bindings> {
  /** Returns the status, once the work after the response has ended too. */
  async function run(request: Request, env: Bindings): Promise<number> {
    if (request.url.includes("/sweep")) return recipe.scheduled(null, env).then(() => 200);
    const background: Promise<unknown>[] = [];
    const { status } = await recipe.fetch(request, env, {
      waitUntil: (work) => void background.push(work),
    });
    await Promise.allSettled(background);
    return status;
  }

  async function handle(request: Request, env: Bindings): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url);
    const number = (name: string) => Number(searchParams.get(name));
    if (pathname === "/open") return patterns(env).store("sale").set("stock", number("stock"));
    if (pathname === "/state") return readState(env);
    if (pathname === "/advance") return advanceClock(number("ms"));
    if (!searchParams.has("steps")) return run(request, env);
    return new Promise((resolve, reject) => {
      run(request, dyingAfter(number("steps"), env, resolve)).then(resolve, reject);
    });
  }

  return { fetch: async (request, env) => Response.json((await handle(request, env)) ?? null) };
}

async function readState(env: Bindings) {
  const kv = patterns(env);
  const sale = kv.store("sale");
  const values = async (prefix: string) =>
    (await sale.list({ prefix })).items.map(({ value }) => value);
  return {
    stock: await sale.get("stock"),
    orders: await values("order:"),
    outbox: await values("outbox:"),
    jobs: (await kv.topic("tickets").stats()).length,
    emailed,
  };
}

function advanceClock(ms: number): void {
  const { now } = Date;
  Date.now = () => now() + ms;
}

/**
 * Lets this many calls reach Redis or a Durable Object. The last one takes effect but never returns, and nothing leaves the
 * isolate afterwards. `onDeath` gets the name of that call.
 */
function dyingAfter(steps: number, env: Bindings, onDeath: (step: string) => void): Bindings {
  let calls = 0;
  async function step<Reply>(name: string, send: () => Promise<Reply>): Promise<Reply> {
    calls += 1;
    if (calls < steps) return send();
    if (calls === steps) await send().finally(() => onDeath(name));
    return new Promise(() => {});
  }
  const { fetch } = globalThis;
  globalThis.fetch = (input, init) => step("redis", () => fetch(input, init));
  const mortal = (namespace: Namespace): Namespace => ({
    getByName: (name) =>
      new Proxy(
        {},
        {
          get:
            (_, method: string) =>
            (...args: unknown[]) =>
              step(method, async () => await namespace.getByName(name)[method]?.(...args)),
        },
      ),
  });
  return {
    ...env,
    SSTABLE_STORE: mortal(env.SSTABLE_STORE),
    STREAM_MONITOR: mortal(env.STREAM_MONITOR),
  };
}
