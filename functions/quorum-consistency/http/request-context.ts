/**
 * @module
 * What a request needs: the three voters, within the request's deadline, and a way to call the keeper.
 */
import type { QuorumKeeper } from "../../../durable-objects/quorum-consistency/quorum-keeper.ts";
import type { Config } from "../../../shared/config/config.ts";
import { storeNodes } from "../../../shared/config/databases.ts";
import { attemptRead, growingTimeout } from "../../../shared/kernel/attempts.ts";
import { KeyMutex } from "../../../shared/kernel/key-mutex.ts";
import { after } from "../../../shared/kernel/time.ts";
import { COLLECT_AFTER_MS } from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import type { Quorum } from "../../../shared/protocols/quorum-consistency/query-voters.ts";
import type { KeepingQuorum } from "../../../shared/protocols/quorum-consistency/recover-node.ts";
import { NODE_TIMEOUT_MS } from "../../../shared/protocols/quorum-consistency/redis/redis-node.ts";
import { handOff } from "../../../shared/protocols/quorum-consistency/repair.ts";
import type { Voter } from "../../../shared/protocols/quorum-consistency/voter.ts";
import { VoterHealth } from "../../../shared/protocols/quorum-consistency/voter-health.ts";
import {
  type MakeVoters,
  VOTERS,
  votersOf,
} from "../../../shared/protocols/quorum-consistency/voters.ts";
import type { Call } from "../../http/endpoint.ts";
import { firstTimeoutMs } from "../../http/key-value/timeout.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import type { AllStores, Deps } from "../../runtime/deps.ts";
import { askObject, objectBinding } from "../../runtime/durable-object-call.ts";
import { hedgeAfter } from "../hedge-timer.ts";

type KeeperStub = Pick<
  DurableObjectStub<QuorumKeeper>,
  "attend" | "notice" | "begin" | "operation" | "lost"
>;

/** There is one object, named like the instance. */
const QUORUM_KEEPER = objectBinding<KeeperStub>("QUORUM_KEEPER");

/** What an isolate keeps for a configuration. */
interface QuorumIsolateState {
  readonly makeVoters: MakeVoters;
  readonly peers: VoterHealth;
  readonly turns: KeyMutex;
}

const kept = new WeakMap<Config, QuorumIsolateState>();

function keptFor(config: Config): QuorumIsolateState {
  const known = kept.get(config);
  if (known !== undefined) return known;
  const nodes = storeNodes(config);
  if (nodes === null) throw new NotConfigured(config.faults.redisNodes ?? "");
  if (nodes.filter(({ role }) => role === "voter").length < VOTERS) {
    throw new NotConfigured(
      `REDIS_NODES must list at least ${VOTERS} nodes with the role "voter".`,
    );
  }
  const makeVoters = votersOf(config.instance, nodes);
  const made = { makeVoters, peers: new VoterHealth(), turns: new KeyMutex() };
  kept.set(config, made);
  return made;
}

/** The part of its time that a write waits for its turn. */
const WAITING_PART = 3 / 4;

/** Runs the writes of one key in this isolate one after another (`key-mutex.ts`). */
export function inTurn<Result>(
  { config, attempts }: Pick<Deps, "config" | "attempts">,
  name: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const waitMsMax = WAITING_PART * attempts.deadline.remainingMs();
  return keptFor(config).turns.take(name, { ...attempts, waitMsMax }, work);
}

/** A round sends each node two requests. A slow node may still owe both answers when the next round begins. */
const OPEN_MAX = 2;

/** @param readBytesMax a read of a larger value throws `ValueTooLarge` */
export function quorumOf(call: Call, readBytesMax?: number): KeepingQuorum {
  const { deps } = call;
  // A call that is cut off with its request closes the connection, which the next call would have to open again.
  const outlast = (work: Promise<unknown>) => call.deps.waitUntil(work);
  return quorumWith(deps, deps, {
    outlast,
    readBytesMax,
    timeoutMs: firstTimeoutMs(call, NODE_TIMEOUT_MS),
  });
}

/**
 * The part of its time that a request gives each node at first. Nodes that answer slowly because of many large values must not
 * be asked again and again: that would make them slower.
 */
const FIRST_PART = 1 / 4;

/** The same for work that goes on after the reply, which has its own deadline. */
export function quorumWith(
  deps: Deps,
  stores: Pick<AllStores, "attempts" | "redisNamed">,
  { timeoutMs = NODE_TIMEOUT_MS, outlast = () => {}, readBytesMax }: QuorumOptions = {},
): KeepingQuorum {
  const { attempts } = stores;
  const { makeVoters, peers } = keptFor(deps.config);
  const firstMs = Math.max(timeoutMs, FIRST_PART * attempts.deadline.remainingMs());
  return {
    voters: makeVoters((database) => stores.redisNamed(database), {
      openMax: OPEN_MAX,
      readBytesMax,
      timeoutMs: growingTimeout(attempts.clock, firstMs),
    }),
    attempts,
    after: hedgeAfter,
    peers,
    foundEmpty: () => tellKeeper(deps, "empty"),
    foundBack: () => tellKeeper(deps, "back"),
    outlast,
  };
}

interface QuorumOptions {
  readonly timeoutMs?: number;
  readonly readBytesMax?: number | undefined;
  readonly outlast?: Quorum["outlast"];
}

/** What the keeper is told. An isolate repeats the same news only after `ttlMs`. */
const NEWS = {
  empty: { ttlMs: 500, tell: (keeper: KeeperStub) => keeper.notice("empty") },
  missed: { ttlMs: 500, tell: (keeper: KeeperStub) => keeper.notice("missed") },
  back: { ttlMs: 500, tell: (keeper: KeeperStub) => keeper.notice("back") },
  /**
   * The keeper removes what is left of the record later. It keeps a deletion for longer than this `ttlMs`, so it comes back
   * for those that nobody told it about.
   */
  deleted: { ttlMs: 60_000, tell: (keeper: KeeperStub) => keeper.attend(COLLECT_AFTER_MS) },
};

/**
 * Tells the keeper, after the reply, that there is or will be something to do.
 *
 * @param before done first; not at all for news that is not repeated
 */
export function tellKeeper(
  deps: Deps,
  news: keyof typeof NEWS,
  before?: (stores: AllStores) => Promise<void>,
): void {
  const { ttlMs, tell } = NEWS[news];
  const told = deps.caches.named<true>(`quorum-consistency.${news}`, { entriesMax: 1, ttlMs });
  if (told.get("", deps.clock()) !== undefined) return;
  told.set("", true, deps.clock());
  tellAfterReply(deps, tell, before);
}

function tellAfterReply(
  deps: Deps,
  tell: (keeper: KeeperStub) => Promise<void>,
  before: (stores: AllStores) => Promise<void> = async () => {},
): void {
  deps.afterReply(async (stores) => {
    await before(stores);
    // Repeating it changes nothing, and nobody would tell the keeper later.
    await attemptRead(stores.attempts, () => keeperOf(deps, stores, tell));
  });
}

/** Notes records that voters have missed. Their hints may be lost, or the keeper may not know yet that a node is back. */
export function tellDiffering(deps: Deps, missed: ReadonlyMap<string, readonly Voter[]>): void {
  if (missed.size === 0) return;
  tellKeeper(deps, "back", async (stores) => {
    const nodes = quorumWith(deps, stores).voters;
    for (const [name, voters] of missed) await handOff(nodes, name, voters);
  });
}

/**
 * Has the keeper remove a value that expires. It looks when the value has expired, and then knows of all others. So an
 * isolate tells it again only of a value that expires earlier, and after a minute.
 */
export function tellExpiry(deps: Deps, ttlMs: number): void {
  const inMs = ttlMs + COLLECT_AFTER_MS;
  const told = deps.caches.named<number>("quorum-consistency.expiry", {
    entriesMax: 1,
    ttlMs: NEWS.deleted.ttlMs,
  });
  const [atMs, toldMs] = [deps.clock() + inMs, told.get("", deps.clock())];
  if (toldMs !== undefined && toldMs <= atMs) return;
  told.set("", atMs, deps.clock());
  tellAfterReply(deps, (keeper) => keeper.attend(inMs));
}

const CALL = { timeoutMs: 1_000, outcome: "unknown" } as const;

export function keeperOf<Reply>(
  { config, isolate }: Pick<Deps, "config" | "isolate">,
  { traffic, attempts }: Pick<AllStores, "traffic" | "attempts">,
  ask: (stub: KeeperStub) => Promise<Reply>,
) {
  const scope = { traffic, deadline: attempts.deadline, after };
  const keeper = { of: QUORUM_KEEPER, objects: isolate.objects, name: config.instance };
  return askObject(scope, keeper, CALL, ask);
}
