/**
 * @module
 * The HTTP route that writes several keys at once.
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { measureValues } from "../../../shared/protocols/coordinator-ring/read-many.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import { msetRoute } from "../../http/key-value/mset.ts";
import { writeReplicated } from "../../http/key-value/replicated-mset.ts";
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import { locateKey } from "./mget-and-list-routes.ts";
import { explainRingFault } from "./problems.ts";
import { createRingClient } from "./request-context.ts";
import { MSET } from "./schema.ts";

/** A value comes from two nodes, as text and parsed, and goes to two. */
const VALUE_COPIES = 8;

export const ringMsetRoute = msetRoute(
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
