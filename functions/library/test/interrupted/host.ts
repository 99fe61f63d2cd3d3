/** @module Hosts a recipe for jobs, supplies what it leaves to the reader, and can pause it or stop it for good after any step. */
import { patterns as realPatterns } from "../../index.ts";

export { KvError, storedName } from "../../index.ts";

interface Recipe {
  fetch(request: Request, env: object, ctx: Pick<ExecutionContext, "waitUntil">): Promise<Response>;
  scheduled(controller: { scheduledTime: number }, env: object): Promise<void>;
}

type Step = (name: string, work: () => Promise<unknown>) => Promise<unknown>;

const survive: Step = (_, work) => work();
let step = survive;
let testEnv: object = {};
const errors: string[] = [];

const openKv = (env: object) => realPatterns(env, { deadlineMs: 30_000 });
const openStore = (env: object) => openKv(env).store("recipe");

/** Each call to a real store is atomic, and counts as one step. */
function inSteps<Target extends object>(target: Target): Target {
  const get =
    (_: object, method: string) =>
    (...args: unknown[]) =>
      step(method, async () => Reflect.get<object, string>(target, method).apply(target, args));
  return new Proxy(Object.create(null), { get });
}

export const patternsOf = () => patterns;

function patterns(env: object) {
  const kv = openKv(env);
  return {
    store: () => inSteps(openStore(env)),
    leaderboard: (...args: Parameters<typeof kv.leaderboard>) => inSteps(kv.leaderboard(...args)),
    request: inSteps(kv).request,
  };
}

export const authenticate = ({ url }: Request) => ({ id: new URL(url).searchParams.get("user") });
export const verifyGame = ({ url }: Request) =>
  JSON.parse(`${new URL(url).searchParams.get("game")}`);
export const log = { warn() {}, error: (line: string) => errors.push(line) };

export function host(recipe: Recipe): ExportedHandler<object> {
  /** Returns the status, once the work after the response has ended too. */
  async function run(request: Request, env: object): Promise<number> {
    const { pathname, searchParams } = new URL(request.url);
    const scheduledTime = Number(searchParams.get("at") ?? Date.now());
    if (pathname === "/cron") return recipe.scheduled({ scheduledTime }, env).then(() => 200);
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
    const text = (name: string) => `${searchParams.get(name)}`;
    if (pathname === "/set") return openStore(env).set(text("key"), JSON.parse(text("to")));
    if (pathname === "/board")
      return openKv(env)
        .leaderboard(text("name"))
        .top()
        .then(
          ({ total }) => total,
          ({ code }) => code,
        );
    if (pathname === "/state") return { ...(await openStore(env).list({ limit: 1_000 })), errors };
    if (pathname === "/advance") return advanceClock(number("ms"));
    if (searchParams.has("meanwhile")) {
      let pausedAfter: string | undefined;
      step = pauseAfter(number("steps"), async (name) => {
        pausedAfter = name;
        for (const path of searchParams.getAll("meanwhile"))
          await handle(new Request(new URL(path, request.url), { method: "POST" }), env);
        step = survive;
      });
      const status = await run(request, env);
      return pausedAfter ?? status;
    }
    return new Promise((resolve, reject) => {
      step = searchParams.has("steps") ? dieAfter(number("steps"), resolve) : survive;
      run(request, env).then(resolve, reject);
    });
  }

  return {
    async fetch(request, env) {
      const result = request.url.endsWith("/reset") ? reset(env) : await handle(request, testEnv);
      return Response.json(result ?? null);
    },
  };
}

/** Starts a test with empty stores. The clock is not set back. */
function reset(env: object): void {
  testEnv = { ...env, INSTANCE: `recipe-${crypto.randomUUID().slice(0, 8)}` };
  errors.length = 0;
}

function advanceClock(ms: number): void {
  const { now } = Date;
  Date.now = () => now() + ms;
}

/** The last step takes effect, but returns only after `meanwhile`, which gets its name. */
function pauseAfter(steps: number, meanwhile: (name: string) => Promise<void>): Step {
  let count = 0;
  return (name, work) => {
    count += 1;
    return count === steps ? work().finally(() => meanwhile(name)) : work();
  };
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
