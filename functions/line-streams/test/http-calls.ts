/** @module Calls the pattern over HTTP. */
import { type CalledWorker, type CallOptions, jsonCalls } from "../../http/test/json-calls.ts";
import { lineStreamsRoutes } from "../http/routes.ts";

const GROUP = { from: "earliest", visibilityMs: 60_000, maxDeliveries: 3 };

let topics = 0;

export function createHttpCalls(worker: CalledWorker, key: string) {
  const newName = () => {
    topics += 1;
    return `worker-test-${Date.now()}-${topics}`;
  };
  const send = jsonCalls({
    worker,
    key,
    pattern: "line-streams",
    routes: lineStreamsRoutes,
  });
  const call = (method: string, path: string, options?: CallOptions) =>
    send(method, `/topics/${path}`.replace("/?", "?"), options);
  return {
    newName,
    call,
    async topicWithGroup(group: object = {}): Promise<string> {
      const topic = newName();
      await call("PUT", topic, { body: { partitions: 2 } });
      await call("PUT", `${topic}/groups/g`, { body: { ...GROUP, ...group } });
      return topic;
    },
    poll: (topic: string, body: object = {}) =>
      call("POST", `${topic}/groups/g/poll`, {
        body: { consumer: "ann", max: 100, waitMs: 0, ...body },
      }),
  };
}
