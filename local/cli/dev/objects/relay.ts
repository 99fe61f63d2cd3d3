/** @module Runs in the Worker that `dev` starts beside a framework's dev server, and makes the calls that `preload.ts` sends. */
import { declaredGroups, declaredPartitions } from "../../../../shared/config/consumer-groups.ts";
import { exportedNamespace } from "../../../../shared/config/exported-objects.ts";
import { decode, encode, hashSecret, type ObjectCall, SECRET_HEADER } from "./wire.ts";

type Namespace = { getByName(name: string): Record<string, (...args: unknown[]) => unknown> };
type Env = Readonly<Record<string, Namespace | undefined>>;

interface Worker {
  fetch(request: Request, env: Env, context: unknown): Response | Promise<Response>;
}

/** @param secretHash authenticates the relayed calls, which have no API key */
export function withRelay(worker: Worker, secretHash: string): Worker {
  return {
    ...worker,
    async fetch(request, env, context) {
      if ((await hashSecret(request.headers.get(SECRET_HEADER) ?? "")) !== secretHash)
        return worker.fetch(request, env, context);
      if (request.method === "GET") {
        return Response.json(
          [...declaredGroups].map(([topic, names]) => [
            topic,
            names,
            declaredPartitions.get(topic),
          ]),
        );
      }
      const [binding, name, method, args] = decode(await request.json()) as ObjectCall;
      try {
        const namespace = env[binding] ?? exportedNamespace<Namespace>(binding);
        if (namespace === undefined) throw new Error(`The Worker has no ${binding}.`);
        return Response.json(encode(await namespace.getByName(name)[method]?.(...args)));
      } catch (error) {
        return new Response(error instanceof Error ? error.message : null, { status: 500 });
      }
    },
  };
}
