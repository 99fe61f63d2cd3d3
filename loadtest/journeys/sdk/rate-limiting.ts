/**
 * @module
 * Compares our limiter with `@upstash/ratelimit`. Both allow 100 requests per minute in a sliding window. Requests
 * alternate between them, so a change in the machine's speed affects both equally.
 */
import {
  type Call,
  policyCalls,
  upstashCheck,
} from "../../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../../protocol/journey-meta.ts";
import { BATCH_SIZE, type Client } from "../lib/client.ts";
import { checkResponse, finding, range, requireStatus } from "../lib/expect.ts";
import { defineJourney, type Run } from "../lib/journey.ts";

export const meta = {
  pattern: "rate-limiting",
  workload: "checks that are allowed, by our limiter and by @upstash/ratelimit in turns",
  verifies: "both allow a caller 100 requests, and then reject",
  consistency: "eventual",
  operations: [
    { id: "check", label: "Our limiter", kind: "write", share: 0.5, storeCommands: 6 },
    { id: "upstash", label: "@upstash/ratelimit", kind: "write", share: 0.5, storeCommands: 6 },
  ],
  evidence: [],
  overheadRequests: 510,
  overheadCommands: 3_100,
} as const satisfies JourneyMeta;

const LIMIT = 100;
const POLICY = {
  algorithm: "sliding-window",
  limit: LIMIT,
  windowMs: 60_000,
  onError: "closed",
} as const;
/**
 * The most requests that the verification sends while it waits for a rejection. This is more than the limit, because
 * the window keeps sliding while a distant deployment is verified.
 */
const VERIFY_REQUESTS_MAX = 250;

const callsFor = (run: Run) => policyCalls(`lab-${run.id}-sliding`);

function buildCheckCall(run: Run, operation: number, caller: string | number): Call {
  const key = `lab-${run.id}-${caller}`;
  return operation === 0 ? callsFor(run).check({ key }) : upstashCheck(key);
}

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup(service, run) {
    requireStatus(
      service.sendAll([buildCheckCall(run, 1, "setup")])[0],
      [200],
      "calling the SDK's route",
    );
    requireStatus(
      service.sendAll([callsFor(run).create(POLICY)])[0],
      [200, 201],
      "creating a policy",
    );
    return [];
  },
  request(service, run, index) {
    const operation = index % 2;
    // Each caller uses half of its limit with each limiter.
    const reply = service.send(buildCheckCall(run, operation, Math.floor(index / LIMIT)));
    const outcome = checkResponse(reply, [200], () => ({
      violation:
        reply.header("Ratelimit") === null ? "wrong_answer: the header RateLimit is missing" : null,
    }));
    return { operation, ...outcome };
  },
  verify(service, run) {
    const violations = meta.operations.flatMap(({ label }, operation) => {
      const { allowed, status } = sendUntilRejected(
        service,
        run,
        buildCheckCall(run, operation, "verify"),
      );
      return allowed >= LIMIT && status === 429
        ? []
        : [`${label} allowed ${allowed} requests, then returned ${status}`];
    });
    return { findings: [finding(meta.verifies, meta.operations.length, violations)], final: [] };
  },
  // The counters expire after two minutes.
  cleanUp: (service, run) => void service.sendAll([callsFor(run).delete()]),
});

/**
 * A deployment gets several checks at a time, because a single caller that is far away never reaches the limit. A check
 * with an unknown outcome counts as allowed, because it may have used up a unit.
 */
function sendUntilRejected(service: Client, run: Run, call: Call) {
  const calls = range(run.isRemote ? BATCH_SIZE : 1).map(() => call);
  for (let allowed = 0; ;) {
    const rejections = service
      .sendAllOnce(calls)
      .filter(
        (reply) => reply.status === 429 || (reply.status !== 200 && !service.isUnknown(reply)),
      );
    allowed += calls.length - rejections.length;
    const status =
      (rejections.find((reply) => reply.status !== 429) ?? rejections[0])?.status ?? 200;
    if (status !== 200 || allowed >= VERIFY_REQUESTS_MAX) return { allowed, status };
  }
}
