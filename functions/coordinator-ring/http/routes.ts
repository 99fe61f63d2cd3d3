import type {
  Rejection,
  StartResult,
} from "../../../durable-objects/coordinator-ring/membership-changes.ts";
import type { RecoveryResult } from "../../../durable-objects/coordinator-ring/recovery.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { Configuration } from "../../../shared/protocols/coordinator-ring/configuration.ts";
import { readRecord } from "../../../shared/protocols/coordinator-ring/read.ts";
import { measureValues } from "../../../shared/protocols/coordinator-ring/read-many.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import { type Call, endpoint, withErrorHandler } from "../../http/endpoint.ts";
import { msetRoute } from "../../http/key-value/mset.ts";
import { writeReplicated } from "../../http/key-value/replicated-mset.ts";
import { watchedKeyRoutes } from "../../http/key-value/watch.ts";
import { operationReply } from "../../http/long-running-operations.ts";
import { json } from "../../http/reply.ts";
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import { locateKey, manyKeyRoutes } from "./mget-and-list-routes.ts";
import { explainRingFault, noRingYet, rejectedOperation } from "./problems.ts";
import { callCoordinator, createRingClient } from "./request-context.ts";
import {
  BOOTSTRAP,
  EVENTS,
  JOIN,
  KEYS,
  LEAVE,
  LOCATE,
  MSET,
  OPERATION,
  PARTITION_LEADERS,
  RECOVER,
  RING,
} from "./schema.ts";

/** Timeout of a recovery or a bootstrap, which call each node several times with all partitions in every message. */
const ALL_NODES_TIMEOUT_MS = 20_000;

const keyRoutes = watchedKeyRoutes(
  KEYS,
  {},
  {
    async read(call, key) {
      const found = await readRecord(createRingClient(call), locateKey(call, key));
      setServedHeaders(call, found.configuration, found.node);
      return found.record.value;
    },
    async write(call, { key, ...write }) {
      const result = await writeRecord(createRingClient(call), {
        ...locateKey(call, key),
        ...write,
      });
      setServedHeaders(call, result.configuration, result.configuration.leader);
      return result.written;
    },
  },
);

/** A value comes from two nodes, as text and parsed, and goes to two. */
const VALUE_COPIES = 8;

const manyWritesRoute = msetRoute(
  MSET,
  (call) => (batch) =>
    writeReplicated(call, batch, {
      copies: VALUE_COPIES,
      measure(stores, keys, bytesMax) {
        const places = keys.map((key) => locateKey(call, key));
        return measureValues(createRingClient(call, bytesMax, stores), places, bytesMax);
      },
      writer(stores) {
        // A long pipeline needs the timeout of a large value, or its node would be reported as silent.
        const client = createRingClient(call, JSON_BODY_BYTES_MAX, stores);
        return async ({ key, ...write }) =>
          (await writeRecord(client, { ...locateKey(call, key), ...write })).written;
      },
      toFailure(error) {
        if (!(error instanceof UpstreamError)) throw error;
        return { kind: "failed", outcome: error.outcome, error, problem: explainRingFault(error) };
      },
    }),
);

const ringRoutes = [
  endpoint("GET /ring", RING, async (call) =>
    json(await callCoordinator(call.deps, (stub) => stub.state()), 200),
  ),
  endpoint("GET /ring/locate", LOCATE, async (call) => {
    const { partition } = locateKey(call, call.query.key);
    const location = await callCoordinator(call.deps, (stub) => stub.locate(partition));
    return location === null ? noRingYet() : json({ partition, ...location }, 200);
  }),
  endpoint("GET /ring/partitions", PARTITION_LEADERS, async (call) => {
    const found = await callCoordinator(call.deps, (stub) => stub.partitions());
    return found === null ? noRingYet() : json(found, 200);
  }),
  endpoint("GET /ring/events", EVENTS, async (call) => {
    const { after, limit } = call.query;
    const found = await callCoordinator(call.deps, (stub) => stub.events(after, limit));
    const events = found.map(({ node, partition, ...event }) => ({
      ...event,
      ...(node === null ? {} : { node }),
      ...(partition === null ? {} : { partition }),
    }));
    return json({ events, next: events.at(-1)?.seq ?? after }, 200);
  }),
  endpoint("POST /nodes", JOIN, async (call) => {
    const { id } = call.body;
    return operationResponse(
      await callCoordinator(call.deps, async (stub): Promise<StartResult> => await stub.join(id)),
    );
  }),
  endpoint("DELETE /nodes/{id}", LEAVE, async (call) => {
    const { id } = call.params;
    return operationResponse(
      await callCoordinator(call.deps, async (stub): Promise<StartResult> => await stub.leave(id)),
    );
  }),
  endpoint("POST /bootstrap", BOOTSTRAP, async (call) => {
    call.deps.extendDeadline(ALL_NODES_TIMEOUT_MS);
    return operationResponse(
      await callCoordinator(
        call.deps,
        async (stub): Promise<StartResult> => await stub.bootstrap(),
        ALL_NODES_TIMEOUT_MS,
      ),
    );
  }),
  endpoint("POST /recover", RECOVER, async (call) => {
    const { deps } = call;
    deps.extendDeadline(ALL_NODES_TIMEOUT_MS);
    const reply = await callCoordinator(
      deps,
      async (stub): Promise<RecoveryResult | Rejection> => await stub.recover(),
      ALL_NODES_TIMEOUT_MS,
    );
    if (reply.kind === "refused") return rejectedOperation(reply);
    return json({ recovered: reply.recovered, lost: reply.lost }, 200);
  }),
  endpoint("GET /operations/{operation}", OPERATION, async (call) => {
    const { operation } = call.params;
    const found = await callCoordinator(call.deps, (stub) => stub.operation(operation));
    return operationReply(found);
  }),
];

export const coordinatorRingRoutes = [
  ...withErrorHandler(explainRingFault, [...keyRoutes, ...manyKeyRoutes, manyWritesRoute]),
  ...ringRoutes,
];

function setServedHeaders(call: Call, { epoch }: Configuration, node: string): void {
  call.setHeader("Kv-Epoch", String(epoch));
  call.setHeader("Kv-Node", node);
}

function operationResponse(reply: StartResult) {
  if (reply.kind === "refused") return rejectedOperation(reply);
  return json({ operation: reply.operation }, 202);
}
