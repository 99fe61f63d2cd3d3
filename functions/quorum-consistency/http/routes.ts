/**
 * @module
 * The HTTP routes of the quorum store. Each route parses the request, makes one call and chooses a status.
 */
import type { Operation } from "../../../durable-objects/quorum-consistency/maintenance-rows.ts";
import { MINUTE_KEY_PREFIX } from "../../../shared/kernel/idempotency.ts";
import type { Agreed } from "../../../shared/protocols/quorum-consistency/agree.ts";
import {
  type ReadRecord,
  read,
  readAny,
} from "../../../shared/protocols/quorum-consistency/read.ts";
import { versionOf } from "../../../shared/protocols/quorum-consistency/record.ts";
import { handOff } from "../../../shared/protocols/quorum-consistency/repair.ts";
import type { Voter } from "../../../shared/protocols/quorum-consistency/voter.ts";
import { VOTERS } from "../../../shared/protocols/quorum-consistency/voters.ts";
import { write } from "../../../shared/protocols/quorum-consistency/write.ts";
import type { StoredRecord } from "../../../shared/protocols/records/write-types.ts";
import { tenantKey } from "../../../shared/redis/keys.ts";
import { type Call, endpoint, explaining } from "../../http/endpoint.ts";
import { watchedKeyRoutes } from "../../http/key-value/watch.ts";
import { operationReply } from "../../http/long-running-operations.ts";
import { json } from "../../http/reply.ts";
import { hintsOf, replicasOf } from "../replica-status.ts";
import { manyKeysRoutes, READ_COPIES } from "./mget-and-list-routes.ts";
import { explainNoAgreement, refuse } from "./problems.ts";
import {
  inTurn,
  keeperOf,
  quorumOf,
  quorumWith,
  tellDiffering,
  tellExpiry,
  tellKeeper,
} from "./request-context.ts";
import { BOOTSTRAP, HINTS, KEYS, OPERATION, REPAIR, REPLAY, REPLICAS } from "./schema.ts";

const nameIn = (call: Call, key: string) => tenantKey(call.principal.tenant, key);

const keyRoutes = watchedKeyRoutes(
  KEYS,
  {},
  {
    readCopies: READ_COPIES,
    canLimitRead: true,
    async read(call, key, { level }, bytesMax) {
      call.setHeader("Kv-Consistency", level === "one" ? "eventual" : "linearizable");
      if (level === "one") {
        const found = await readAny(quorumOf(call, bytesMax), nameIn(call, key));
        tell(call, { acks: 1, hinted: 0, repaired: 0 });
        return stored(found);
      }
      const name = nameIn(call, key);
      const { acks, repaired, differing, ...found } = await read(quorumOf(call, bytesMax), name);
      tell(call, { acks, hinted: 0, repaired });
      if (differing.length > 0) tellDiffering(call.deps, new Map([[name, differing]]));
      return stored(found);
    },
    async write(call, { key, ...asked }) {
      const name = nameIn(call, key);
      const isBrief = call.header("Idempotency-Key")?.startsWith(MINUTE_KEY_PREFIX) ?? false;
      const send = () => write(quorumOf(call), name, { ...asked, isBrief });
      const agreed = await inTurn(call.deps, name, send);
      tell(call, { acks: agreed.acks, hinted: agreed.failures, repaired: 0 });
      goOn(call, name, agreed);
      if (asked.content === null) tellKeeper(call.deps, "deleted");
      if (asked.ttlMs !== undefined) tellExpiry(call.deps, asked.ttlMs);
      return agreed.answer;
    },
  },
);

function stored({ record, expiresInMs }: ReadRecord): StoredRecord | null {
  const version = versionOf(record);
  if (record.content === null || version === null) return null;
  return { ...record.content, version, ...(expiresInMs === null ? {} : { expiresInMs }) };
}

function tell(
  call: Call,
  { acks, hinted, repaired }: { acks: number; hinted: number; repaired: number },
): void {
  call.setHeader("Kv-Acks", `${acks}/${VOTERS}`);
  call.setHeader("Kv-Hinted", String(hinted));
  call.setHeader("Kv-Repaired", String(repaired));
}

/** Waits for the last node after the response has been sent. If that node fails, another node stores a hint for it. */
function goOn(call: Call, name: string, { missed }: Agreed<unknown>): void {
  const { deps } = call;
  const handOver = (missing: readonly Voter[]) => {
    if (missing.length === 0) return;
    deps.afterReply(async (stores) => {
      await handOff(quorumWith(deps, stores).voters, name, missing);
      tellKeeper(deps, "missed");
    });
  };
  call.deps.waitUntil(missed.then(handOver));
}

export const quorumConsistencyRoutes = explaining(explainNoAgreement, [
  ...keyRoutes,
  ...manyKeysRoutes,
  endpoint("GET /keys/{key}/replicas", REPLICAS, async (call) => {
    const name = nameIn(call, call.params.key);
    return json({ replicas: await replicasOf(quorumOf(call), name) }, 200);
  }),
  endpoint("GET /hints", HINTS, async (call) =>
    json({ nodes: await hintsOf(quorumOf(call)) }, 200),
  ),
  endpoint("POST /hints/replay", REPLAY, (call) => begin(call, "replay", call.body.node)),
  endpoint("POST /repair", REPAIR, (call) => begin(call, "repair", call.body.node)),
  endpoint("POST /bootstrap", BOOTSTRAP, (call) => begin(call, "bootstrap")),
  endpoint("GET /operations/{operation}", OPERATION, async (call) => {
    const { operation } = call.params;
    const { deps } = call;
    return operationReply(await keeperOf(deps, deps, (stub) => stub.operation(operation)));
  }),
]);

async function begin(call: Call, kind: Operation["kind"], node = "") {
  const { voters } = quorumOf(call);
  if (node !== "" && !voters.some(({ id }) => id === node)) return refuse("unknown_node");
  const { deps } = call;
  const operation = await keeperOf(deps, deps, (stub) => stub.begin(kind, node));
  return json({ operation }, 202);
}
