/** @module Hosts a recipe for jobs, supplies what it leaves to the reader, and can stop it for good after any step. */
import { patterns as realPatterns } from "../../index.ts";

export { KvError } from "../../index.ts";

interface Recipe {
  fetch(request: Request, env: object, ctx: Pick<ExecutionContext, "waitUntil">): Promise<Response>;
  scheduled(controller: null, env: object): Promise<void>;
}

type Step = (name: string, work: () => Promise<unknown>) => Promise<unknown>;

const survive: Step = (_, work) => work();
let step = survive;
let isMailDown = false;
const emailed: string[] = [];
const errors: string[] = [];

const openStore = (env: object) => realPatterns(env, { deadlineMs: 30_000 }).store("recipe");

/** Each call to the real store is atomic, and counts as one step. */
export function patterns(env: object) {
  const store = openStore(env);
  const get =
    (_: object, method: string) =>
    (...args: unknown[]) =>
      step(method, async () => await Reflect.get(store, method).apply(store, args));
  return { store: () => new Proxy({}, { get }) };
}

export const emailTicket = ({ userId }: { userId: string }) =>
  step("email", async () => {
    if (isMailDown || userId.startsWith("bounces")) throw new Error("The email was rejected.");
    emailed.push(userId);
  });

export const authenticate = ({ url }: Request) => ({ id: new URL(url).searchParams.get("user") });
export const log = { warn() {}, error: (line: string) => errors.push(line) };

export function host(recipe: Recipe): ExportedHandler<object> {
  /** Returns the status, once the work after the response has ended too. */
  async function run(request: Request, env: object): Promise<number> {
    if (request.url.includes("/cron")) return recipe.scheduled(null, env).then(() => 200);
    const background: Promise<unknown>[] = [];
    const { status } = await recipe.fetch(request, env, {
      waitUntil: (work) => void background.push(work),
    });
    await Promise.all(background);
    return status;
  }

  async function handle(request: Request, env: object): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url);
    const number = (name: string) => Number(searchParams.get(name));
    if (pathname === "/set") return openStore(env).set(`${searchParams.get("key")}`, number("to"));
    if (pathname === "/state")
      return { ...(await openStore(env).list({ limit: 1_000 })), emailed, errors };
    if (pathname === "/advance") return advanceClock(number("ms"));
    isMailDown = searchParams.has("mailDown");
    return new Promise((resolve, reject) => {
      step = searchParams.has("steps") ? dieAfter(number("steps"), resolve) : survive;
      run(request, env).then(resolve, reject);
    });
  }

  return { fetch: async (request, env) => Response.json((await handle(request, env)) ?? null) };
}

function advanceClock(ms: number): void {
  const { now } = Date;
  Date.now = () => now() + ms;
}

/** The last step takes effect but never returns, so not even a `catch` runs. `onDeath` gets its name. */
function dieAfter(steps: number, onDeath: (name: string) => void): Step {
  let count = 0;
  return async (name, work) => {
    count += 1;
    if (count < steps) return work();
    if (count === steps) await Promise.allSettled([work()]).then(() => onDeath(name));
    return new Promise(() => {});
  };
}
