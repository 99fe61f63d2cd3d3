/**
 * @module
 * Hosts a recipe whose costs are counted. Nothing consumes its messages, because the cost of a delivery depends on the
 * traffic. The test calls the handlers instead.
 */
import { consumers as realConsumers } from "../../../line-streams/consumers/index.ts";
import { patterns } from "../../index.ts";

export { PermanentError, RetryAfterError } from "../../../line-streams/consumers/index.ts";

type Handle = (message: { payload: unknown }, env: object, signal: AbortSignal) => unknown;
type Groups = Record<string, Handle | { handle: Handle }>;

interface Recipe {
  fetch(request: Request, env: object, ctx: unknown): unknown;
}

let topics: Record<string, Groups> = {};

export function consumers(handlers: typeof topics) {
  topics = handlers;
  return realConsumers({});
}

/** The ID that the recipe's `authenticate` returns. */
export let currentUser = "";

/** `POST /host/<name>` calls one of these, with the arguments in its body. */
const actions = (env: object) => ({
  set: (store: string, key: string, value: unknown) => patterns(env).store(store).set(key, value),
  async firstTimer(store: string, prefix: string) {
    const [item] = (await patterns(env).store(store).list({ prefix })).items;
    return { topic: item?.timer?.topic, payload: { store, key: item?.key, at: item?.timer?.at } };
  },
  async handle({ topic, payload }: { topic: string; payload: unknown }) {
    for (const group of Object.values(topics[topic] ?? {})) {
      const handle = typeof group === "function" ? group : group.handle;
      await handle({ payload }, env, new AbortController().signal);
    }
  },
});

export const host = (recipe: Recipe) => ({
  async fetch(request: Request, env: object, ctx: unknown) {
    currentUser = request.headers.get("User") ?? "";
    const [, name] = new URL(request.url).pathname.split("/host/");
    if (name === undefined) return recipe.fetch(request, env, ctx);
    const action = Reflect.get<object, string>(actions(env), name);
    return Response.json((await action(...(await request.json<unknown[]>()))) ?? null);
  },
});
