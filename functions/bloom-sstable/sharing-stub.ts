/**
 * @module
 * Sends the calls that one tick makes to a store in one request, which Cloudflare bills once.
 *
 * Invariants:
 * 1. A request never spans Worker requests (`tick.ts`).
 * 2. Only the transport is shared. Each call has its own result or error (`shared-calls.ts`), and its timeout and
 *    retries are outside this module.
 * 3. Reads travel apart from writes, whose response waits for the disk.
 * 4. A lone call is sent as it is.
 */
/// <reference lib="esnext.disposable" />
import {
  isSharedMethod,
  payloadBytes,
  SHARED_METHODS,
  type SharedCall,
  type SharedMethods,
  type SharedResult,
} from "../../durable-objects/bloom-sstable/shared-calls.ts";
import { collectInTick } from "../../shared/kernel/batching/tick.ts";
import type { NamedObject } from "../runtime/durable-object-call.ts";

/** As many writes as the store commits in one group. */
const CALLS_MAX = 32;
/** The store holds all pages of a request in memory while it reads them. */
const PAGES_MAX = 10;
const REQUEST_BYTES_MAX = 1_024 * 1_024;

interface Stub extends SharedMethods {
  many(calls: readonly SharedCall[]): Promise<readonly SharedResult[] & Partial<Disposable>>;
}

/** The name alone is not enough, because two `env` objects may bind different namespaces. */
type StoreAddress = Pick<NamedObject<unknown>, "objects" | "name">;

interface Member {
  readonly store: StoreAddress;
  readonly stub: Stub;
  readonly call: SharedCall;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

interface Group {
  readonly members: [Member, ...Member[]];
  bytes: number;
  pages: number;
}

/** Wraps a store's stub, so that its calls share a request with those of other such stubs. */
export function sharingStub<Wrapped extends Stub>(stub: Wrapped, store: StoreAddress): Wrapped {
  // Under a dev server in Node, a tick may span requests, and the relay to the object cannot carry a deferred result.
  if (!("WebSocketPair" in globalThis)) return stub;
  return new Proxy(stub, {
    get(_, method) {
      return (...args: readonly unknown[]) =>
        isSharedMethod(method)
          ? new Promise((resolve, reject) =>
              collect({ store, stub, call: { method, args }, resolve, reject }),
            )
          : Reflect.apply(Reflect.get<object, PropertyKey>(stub, method), stub, args);
    },
  });
}

const collect = /* @__PURE__ */ collectInTick<Member>((collected) => {
  for (const { members } of splitIntoGroups(collected)) {
    void (members.length === 1 ? settle(members[0]) : sendTogether(members));
  }
});

function splitIntoGroups(collected: readonly Member[]): readonly Group[] {
  const groups: Group[] = [];
  for (const member of collected) {
    const bytes = collected.length === 1 ? 0 : payloadBytes(member.call.args);
    const pages = SHARED_METHODS[member.call.method] === "page" ? 1 : 0;
    const group = groups.findLast(({ members }) => canShare(members[0], member));
    const fits =
      group !== undefined &&
      group.members.length < CALLS_MAX &&
      group.pages + pages <= PAGES_MAX &&
      group.bytes + bytes <= REQUEST_BYTES_MAX;
    if (fits) {
      group.members.push(member);
      group.bytes += bytes;
      group.pages += pages;
    } else groups.push({ members: [member], bytes, pages });
  }
  return groups;
}

const isWrite = ({ call }: Member) => SHARED_METHODS[call.method] === "write";

function canShare(a: Member, b: Member): boolean {
  return (
    a.store.name === b.store.name &&
    a.store.objects === b.store.objects &&
    isWrite(a) === isWrite(b)
  );
}

async function sendTogether(members: Group["members"]): Promise<void> {
  try {
    const results = await members[0].stub.many(members.map(({ call }) => call));
    await Promise.all(members.map((member, index) => settle(member, results[index])));
    // The stubs of deferred results would keep the session open, and the object awake.
    results[Symbol.dispose]?.();
  } catch (error) {
    for (const member of members) member.reject(error);
  }
}

/** Passes a call its result. Without one, sends the call alone. */
async function settle(
  { stub, call, resolve, reject }: Member,
  result?: SharedResult,
): Promise<void> {
  try {
    if (result?.kind === "returned") resolve(result.value);
    else if (result?.kind === "deferred") resolve(await result.wait());
    // Not awaited, which would retain the arguments for as long as the object hangs.
    else resolve(stub[call.method](...call.args));
  } catch (error) {
    // A deferred call has started. Without `remote`, an overloaded object would seem to have rejected it unprocessed.
    if (result?.kind === "deferred" && error instanceof Error) Reflect.set(error, "remote", true);
    reject(error);
  }
}
