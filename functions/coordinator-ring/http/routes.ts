/**
 * @module
 * The HTTP routes of the ring.
 */
import type {
  Rejection,
  StartResult,
} from "../../../durable-objects/coordinator-ring/membership-changes.ts";
import type { Recovered } from "../../../durable-objects/coordinator-ring/recovery.ts";
import type { Configuration } from "../../../shared/protocols/coordinator-ring/configuration.ts";
import { readRecord } from "../../../shared/protocols/coordinator-ring/read.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import { type Call, endpoint, explaining } from "../../http/endpoint.ts";
import { watchedKeyRoutes } from "../../http/key-value/watch.ts";
import { operationReply } from "../../http/long-running-operations.ts";
import { json } from "../../http/reply.ts";
import { manyKeyRoutes, placeOf } from "./mget-and-list-routes.ts";
import { explainRingFault, noRingYet, refusedOperation } from "./problems.ts";
import { coordinatorOf, ringOf } from "./request-context.ts";
import {
  BOOTSTRAP,
  EVENTS,
  JOIN,
  KEYS,
  LEAVE,
  LOCATE,
  OPERATION,
  PARTITION_LEADERS,
  RECOVER,
  RING,
} from "./schema.ts";

/** Timeout of a recovery, which calls each node several times with all partitions in every message. */
const RECOVERY_MS = 20_000;

const keyRoutes = watchedKeyRoutes(
  KEYS,
  {},
  {
    async read(call, key) {
      const found = await readRecord(ringOf(call), placeOf(call, key));
      served(call, found.configuration, found.node);
      return found.record.value;
    },
    async write(call, { key, ...write }) {
      const done = await writeRecord(ringOf(call), { ...placeOf(call, key), ...write });
      served(call, done.configuration, done.configuration.leader);
      return done.written;
    },
  },
);

const ringRoutes = [
  endpoint("GET /ring", RING, async (call) =>
    json(await coordinatorOf(call.deps, (stub) => stub.state()), 200),
  ),
  endpoint("GET /ring/locate", LOCATE, async (call) => {
    const { partition } = placeOf(call, call.query.key);
    const location = await coordinatorOf(call.deps, (stub) => stub.locate(partition));
    return location === null ? noRingYet() : json({ partition, ...location }, 200);
  }),
  endpoint("GET /ring/partitions", PARTITION_LEADERS, async (call) => {
    const found = await coordinatorOf(call.deps, (stub) => stub.partitions());
    return found === null ? noRingYet() : json(found, 200);
  }),
  endpoint("GET /ring/events", EVENTS, async (call) => {
    const { after, limit } = call.query;
    const found = await coordinatorOf(call.deps, (stub) => stub.events(after, limit));
    const events = found.map(({ node, partition, ...event }) => ({
      ...event,
      ...(node === null ? {} : { node }),
      ...(partition === null ? {} : { partition }),
    }));
    return json({ events, next: events.at(-1)?.seq ?? after }, 200);
  }),
  endpoint("POST /nodes", JOIN, async (call) => {
    const { id } = call.body;
    return begun(
      await coordinatorOf(call.deps, async (stub): Promise<StartResult> => await stub.join(id)),
    );
  }),
  endpoint("DELETE /nodes/{id}", LEAVE, async (call) => {
    const { id } = call.params;
    return begun(
      await coordinatorOf(call.deps, async (stub): Promise<StartResult> => await stub.leave(id)),
    );
  }),
  endpoint("POST /bootstrap", BOOTSTRAP, async (call) => {
    const operation = await coordinatorOf(call.deps, (stub) => stub.discard());
    return json({ operation }, 202);
  }),
  endpoint("POST /recover", RECOVER, async (call) => {
    const { deps } = call;
    const reply = await coordinatorOf(
      deps,
      async (stub): Promise<Recovered | Rejection> => await stub.recover(),
      RECOVERY_MS,
    );
    if (reply.kind === "refused") return refusedOperation(reply);
    return json({ recovered: reply.recovered, lost: reply.lost }, 200);
  }),
  endpoint("GET /operations/{operation}", OPERATION, async (call) => {
    const { operation } = call.params;
    const found = await coordinatorOf(call.deps, (stub) => stub.operation(operation));
    return operationReply(found);
  }),
];

export const coordinatorRingRoutes = [
  ...explaining(explainRingFault, [...keyRoutes, ...manyKeyRoutes]),
  ...ringRoutes,
];

function served(call: Call, { epoch }: Configuration, node: string): void {
  call.setHeader("Kv-Epoch", String(epoch));
  call.setHeader("Kv-Node", node);
}

function begun(reply: StartResult) {
  if (reply.kind === "refused") return refusedOperation(reply);
  return json({ operation: reply.operation }, 202);
}
