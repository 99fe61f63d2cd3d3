import { type CalledWorker, type CallOptions, jsonCalls } from "../../http/test/json-calls.ts";
import { bloomSstableRoutes } from "../http/routes.ts";

/** Creates an unused store. All its values must be JSON. */
export function newStore(worker: CalledWorker, key: string) {
  const name = `s-${crypto.randomUUID()}`;
  const send = jsonCalls({ worker, key, pattern: "bloom-sstable", routes: bloomSstableRoutes });
  const call = (method: string, path: string, options?: CallOptions) =>
    send(method, `/stores/${name}${path}`, options);
  return { name, call };
}
