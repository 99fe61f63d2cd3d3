/**
 * @module
 * Sharded keys under load. Every virtual user has its own session. Each value identifies the write that produced it, so
 * a virtual user can detect a value that it has already seen replaced.
 */
import { sleep } from "k6";
import { b64decode, b64encode } from "k6/encoding";
import {
  batchCalls,
  type Call,
  keyCalls,
  replicaRead,
} from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { PARTLY_UNAVAILABLE, SETUP_FAILED } from "../protocol/k6-output.ts";
import { pickWeighted, uniformRandom, zipf } from "../protocol/random.ts";
import type { Client, HttpResponse } from "./lib/client.ts";
import {
  finding,
  findStatusError,
  isObject,
  range,
  readListField,
  requireStatus,
} from "./lib/expect.ts";
import { defineJourney, type Run } from "./lib/journey.ts";
import { chooseWorkload, keyName } from "./lib/key-value-journey.ts";
import { SessionGuarantees } from "./models/session-guarantees.ts";
import { isValue, valueFor } from "./models/values.ts";

export const meta = {
  pattern: "sharding-replica",
  workload:
    "75% reads, 20% writes, 5% reads of ten keys at once; 1,000 keys of about 250 bytes chosen by Zipf 0.99; each virtual user has a session",
  verifies:
    "read-your-writes and monotonic reads for each virtual user; after the load every key holds a value that was written, and the replicas catch up with their primaries",
  consistency: "session",
  operations: [
    { id: "get", label: "Read a key", kind: "read", share: 0.75, storeCommands: 3 },
    { id: "put", label: "Write a key", kind: "write", share: 0.2, storeCommands: 8 },
    { id: "mget", label: "Read ten keys", kind: "read", share: 0.05, storeCommands: 23 },
  ],
  evidence: [
    { id: "replica", label: "reads served by a replica", required: "never" },
    { id: "primary", label: "reads served by a primary", required: "never" },
    { id: "write", label: "writes routed to a shard", required: "always" },
  ],
  overheadRequests: 1_300,
  overheadCommands: 35_000,
} as const satisfies JourneyMeta;

const { shares: SHARES, keys: KEY_COUNT } = chooseWorkload(meta, 1_000);
const [GET, PUT, MGET] = [0, 1, 2] as const;

const MGET_BATCH_SIZE = 10;
const BATCH_SIZE = 100;
/** Maximum number of polls while waiting for the replicas to catch up. */
const POLLS_MAX = 20;
const POLL_INTERVAL_S = 0.5;
const SALT = { operation: 1, key: 2 } as const;

const keyRank = zipf(KEY_COUNT);

/** The writes that this virtual user has seen, and its session token. */
const guarantees = new SessionGuarantees();
let sessionToken = "";

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: fill,
  request,
  verify,
  cleanUp: (service, run) =>
    service.sendAll(range(KEY_COUNT).map((key) => callsFor(run, key).delete())),
});

const callsFor = (run: Run, key: number) => keyCalls(meta.pattern, keyName(run, key));
/** Returns all keys, split into batches that fit in one request. */
const batches = () =>
  range(KEY_COUNT / BATCH_SIZE).map((batch) =>
    range(BATCH_SIZE).map((offset) => batch * BATCH_SIZE + offset),
  );

function fill(service: Client, run: Run) {
  const toItem = (key: number) => ({
    key: keyName(run, key),
    valueBase64: b64encode(JSON.stringify(valueFor(run.seed, key, 0))),
    contentType: "application/json",
  });
  const fills = batches().map((keys) => batchCalls.mset({ items: keys.map(toItem) }));
  for (const reply of service.sendAll(fills)) requireStatus(reply, [200], "filling the keys");
  if (waitForReplicas(service, run).length > 0)
    throw new Error(`${SETUP_FAILED}: the replicas did not receive the keys within 10 seconds.`);
  return [];
}

/**
 * Waits for the replicas to catch up with their primaries, because a read without a session may be stale. Returns the
 * writes that are still missing.
 */
function waitForReplicas(service: Client, run: Run): readonly string[] {
  const describeWrite = (one: unknown) =>
    isObject(one) ? `${one["key"]} ${one["write"]}` : "none";
  for (let poll = 1; ; poll += 1) {
    const atReplicas = new Set(readAll(service, run, "replica").map(describeWrite));
    const atPrimaries = readAll(service, run, "primary").map(describeWrite);
    const missing = atPrimaries.filter((write) => !atReplicas.has(write));
    if (missing.length === 0 || poll === POLLS_MAX) return missing;
    sleep(POLL_INTERVAL_S);
  }
}

function readAll(service: Client, run: Run, read: "primary" | "replica"): readonly unknown[] {
  const reads = batches().map((keys) =>
    batchCalls.mget({ keys: keys.map((key) => keyName(run, key)) }, { read }),
  );
  return service.sendAll(reads).flatMap(parseValues);
}

function request(service: Client, run: Run, index: number) {
  const key = keyRank(uniformRandom(run.seed, index, SALT.key));
  const operation = pickWeighted(SHARES, uniformRandom(run.seed, index, SALT.operation));
  const headers: Record<string, string> = sessionToken === "" ? {} : { "Kv-Session": sessionToken };
  const reply = service.send({ ...buildCall(run, operation, key, index), headers });
  sessionToken = reply.header("Kv-Session") ?? sessionToken;
  const violation = findStatusError(reply, [200]);
  if (violation !== null) return { operation, reply, violation };
  if (reply.header("Kv-Session-Reset") !== null) {
    return {
      operation,
      reply,
      violation: "session_reset: the service reset the session, although no replica was promoted",
    };
  }
  if (operation === PUT) {
    guarantees.wrote(key, index + 1);
    return { operation, reply, violation: null, event: "write" };
  }
  const values = operation === GET ? [reply.json()] : parseValues(reply);
  const items = service.mayReject && operation === MGET ? readListField(reply, "items") : [];
  const unavailable = items.filter(({ status }) => status === 503).length;
  const event = /(?:primary|replica)$/.exec(reply.header("Kv-Served-By") ?? "")?.[0];
  return {
    operation,
    reply,
    event,
    violation:
      checkValues(run, values, operation === GET ? 1 : MGET_BATCH_SIZE - unavailable) ??
      (unavailable === 0 ? null : `${PARTLY_UNAVAILABLE}: a shard did not respond`),
  };
}

function buildCall(run: Run, operation: number, key: number, index: number): Call {
  if (operation === GET) return replicaRead(keyName(run, key));
  if (operation === MGET) {
    return batchCalls.mget(
      {
        keys: range(MGET_BATCH_SIZE).map((offset) => keyName(run, (key + offset) % KEY_COUNT)),
      },
      { read: "replica" },
    );
  }
  const put = callsFor(run, key).put(valueFor(run.seed, key, index + 1));
  return { ...put, idempotencyKey: `lab-${run.id}-${index}` };
}

/** The values of all keys that were found. */
const parseValues = (reply: HttpResponse): unknown[] =>
  readListField(reply, "items").flatMap(({ valueBase64: value }) =>
    typeof value === "string" ? [JSON.parse(b64decode(value, "std", "s"))] : [],
  );

function checkValues(run: Run, values: readonly unknown[], expected: number): string | null {
  if (values.length !== expected)
    return `missing: only ${values.length} of ${expected} keys were found`;
  for (const one of values) {
    if (!isValue(run.seed, one)) return "wrong_value: this load did not write it";
    const violation = guarantees.saw(one.key, one.write);
    if (violation !== null) return violation;
  }
  return null;
}

function verify(service: Client, run: Run) {
  const missing = waitForReplicas(service, run);
  const violation = checkValues(run, readAll(service, run, "primary"), KEY_COUNT);
  const findings = [
    finding(
      "every key holds a value of this load",
      KEY_COUNT,
      violation === null ? [] : [violation],
    ),
    finding("the replicas caught up with their primaries", KEY_COUNT, missing),
  ];
  return { findings, final: [] };
}
