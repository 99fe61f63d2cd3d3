/**
 * @module
 * Calls to the shard directory, the Durable Object that decides which shard owns which slots.
 */
import type { MapReply } from "../../durable-objects/sharding-replica/directory.ts";
import type { ShardDirectory } from "../../durable-objects/sharding-replica/shard-directory.ts";
import type { Outcome } from "../../shared/kernel/errors.ts";
import type { ShardMap } from "../../shared/protocols/sharding-replica/shard-map.ts";
import {
  callNamedObject,
  type ObjectCallScope,
  type ObjectLookup,
  objectBinding,
  sharedObjectRead,
} from "../runtime/durable-object-call.ts";

export type ShardDirectoryStub = Pick<
  ShardDirectory,
  "map" | "overview" | "start" | "migration" | "rollBack" | "promote" | "acceptLoss"
>;

/** There is one object per deployment, named after its instance. */
const SHARD_DIRECTORY = objectBinding<ShardDirectoryStub>("SHARD_DIRECTORY");

/** Slots have lost their data, and no operator has accepted the loss yet. */
export class DataLost extends Error {
  override readonly name = "DataLost";
  /** Whether the failed write may have been applied. */
  readonly outcome: Outcome;

  constructor(outcome: Outcome = "not_applied") {
    super();
    this.outcome = outcome;
  }
}

/** Default timeout of a call. */
const CALL_TIMEOUT_MS = 2_000;

export interface DirectoryScope extends ObjectCallScope {
  readonly objects: ObjectLookup;
  readonly instance: string;
}

/** Makes one call to the directory. `outcome` is reported to the caller if the call fails. */
export function callDirectory<Result>(
  scope: DirectoryScope,
  {
    outcome,
    timeoutMs = CALL_TIMEOUT_MS,
  }: { readonly outcome: Outcome; readonly timeoutMs?: number },
  call: (stub: ShardDirectoryStub) => Promise<Result>,
): Promise<Result> {
  const directory = { of: SHARD_DIRECTORY, objects: scope.objects, name: scope.instance };
  return callNamedObject(scope, directory, { outcome, timeoutMs }, call);
}

const sharedMapFetch = /* @__PURE__ */ sharedObjectRead<MapReply>();

/**
 * Fetches the shard map. Parallel calls of one request share a single call to the directory.
 * @throws DataLost if data was lost and no operator has accepted the loss
 */
export async function fetchMap(scope: DirectoryScope): Promise<ShardMap> {
  const reply = await sharedMapFetch(scope, scope.instance, () =>
    callDirectory(scope, { outcome: "not_applied" }, (stub) => stub.map()),
  );
  if (reply.kind === "data_lost") throw new DataLost();
  return reply.map;
}
