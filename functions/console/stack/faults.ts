/**
 * @module
 * Breaks and repairs the stores of the local stack, through its fault endpoint.
 *
 * The address of the endpoint is in the page that the stack serves. A deployment has neither the endpoint nor this code.
 */
import { type ReadonlySignal, signal } from "@preact/signals";

/**
 * The faults that can be injected into a store:
 *
 * - `kill`: the process is stopped until it is repaired.
 * - `crash`: the process is killed, and restarts by itself.
 * - `freeze`: the process is paused, and does not respond until it is repaired.
 * - `cut off`: the process runs, but connections to it are refused.
 * - `empty`: the process is restarted without its data.
 */
export type FaultKind = "kill" | "crash" | "freeze" | "cut off" | "empty";

/** The state of each broken store by id, such as "dead" for `node-1`. Healthy stores are omitted. */
export type BrokenStores = ReadonlyMap<string, string>;

export interface Faults {
  /** The broken stores, or null until the endpoint has responded. */
  readonly broken: ReadonlySignal<BrokenStores | null>;
  harm(store: string, faultKind: FaultKind): Promise<void>;
  /** Removes all faults from a store. */
  repair(store: string): Promise<void>;
  /** Starts and resumes all stores, and removes all faults. */
  repairAll(): Promise<void>;
  /** Injects any other fault that the stack supports. */
  add(fault: Readonly<Record<string, unknown>> & { readonly target: string }): Promise<void>;
  /** Reloads the state of the stores. */
  refresh(): Promise<void>;
  /** Reads when each store was last started, by the stack's clock. */
  readyTimes(): Promise<ReadonlyMap<string, number>>;
}

interface Process {
  readonly id: string;
  readonly state: string;
  readonly readyAt: number;
}
interface Fault {
  readonly id: string;
  readonly target: string;
  readonly kind: string;
  readonly delayMs?: number;
}

const PROCESS_STATE_LABELS: Readonly<Record<string, string>> = {
  held: "dead",
  paused: "frozen",
};
const FAULT_KIND_LABELS: Readonly<Record<string, string>> = {
  refuse: "cut off",
  lag: "lagging",
  "drop-response": "dropping responses",
};

/** The broken stores. All panels of a page share this signal. */
export const broken = signal<BrokenStores | null>(null);

/** Whether all nodes share one Redis process, so that they cannot be killed individually. */
export const isSingleDatabase = signal(false);

/** False under a bare `wrangler dev`, where the stack runs only the stores. */
export const canKillWorker = signal(true);

/** An API key that the endpoint has rejected. It accepts only the stack's main key, unlike the service. */
export const rejectedKey = signal<string | null>(null);

/** The address of the endpoint, if the stack has put it into the page. */
export function faultsUrl(): string | undefined {
  return document.querySelector<HTMLMetaElement>('meta[name="faults"]')?.content;
}

/** Returns null if there is no endpoint, or once it has rejected the key. */
export function openFaults(key: string): Faults | null {
  const url = faultsUrl();
  if (url === undefined || key === rejectedKey.value) return null;
  const call = createCaller(url, key);

  const read = async () => {
    const [{ processes }, { faults }] = await Promise.all([
      call<{ readonly processes: readonly Process[] }>("GET", "/processes"),
      call<{ readonly faults: readonly Fault[] }>("GET", "/faults"),
    ]);
    return { processes, faults };
  };
  const refresh = async () => {
    const state = await read();
    broken.value = findBrokenStores(state);
    isSingleDatabase.value = !state.processes.some(({ id }) => id.startsWith("node-"));
    canKillWorker.value = state.processes.some(({ id }) => id === "worker");
  };
  const sendAndRefresh = async (
    ...calls: readonly (readonly [method: string, path: string, body?: object])[]
  ) => {
    try {
      for (const one of calls) await call(...one);
    } finally {
      await refresh();
    }
  };
  const planRepairs = async (matches: (store: string) => boolean) => {
    const { processes, faults } = await read();
    return [
      ...faults
        .filter(({ target }) => matches(target))
        .map(({ id }) => ["DELETE", `/faults/${encodeURIComponent(id)}`] as const),
      ...processes
        .filter(({ id, state }) => matches(id) && state !== "up")
        .map(
          ({ id, state }) =>
            ["POST", `/processes/${id}/${state === "paused" ? "resume" : "start"}`] as const,
        ),
    ];
  };
  return {
    broken,
    refresh,
    readyTimes: async () =>
      new Map((await read()).processes.map(({ id, readyAt }) => [id, readyAt])),
    add: (fault) => sendAndRefresh(["POST", "/faults", fault]),
    repair: async (store) => sendAndRefresh(...(await planRepairs((one) => one === store))),
    repairAll: async () => sendAndRefresh(...(await planRepairs(() => true))),
    harm(store, faultKind) {
      const action = { kill: "kill", crash: "kill", freeze: "pause", empty: "wipe" } as const;
      if (faultKind === "cut off")
        return sendAndRefresh(["POST", "/faults", { target: store, kind: "refuse" }]);
      const path = `/processes/${store}/${action[faultKind]}`;
      return sendAndRefresh(faultKind === "kill" ? ["POST", path, { hold: true }] : ["POST", path]);
    },
  };
}

type Call = <Result>(method: string, path: string, body?: object) => Promise<Result>;

function createCaller(url: string, key: string): Call {
  return async (method, path, body) => {
    const response = await fetch(`${url}${path}`, {
      method,
      headers: {
        Authorization: `Bearer ${key}`,
        ...(body === undefined ? {} : { "Content-Type": "application/json" }),
      },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const json = await response.json();
    if (response.status === 401) [rejectedKey.value, broken.value] = [key, null];
    if (!response.ok) throw new Error(json.detail);
    return json;
  };
}

interface State {
  readonly processes: readonly Process[];
  readonly faults: readonly Fault[];
}

function findBrokenStores({ processes, faults }: State): BrokenStores {
  const brokenStores = new Map<string, string>();
  for (const { target, kind, delayMs = 0 } of faults) {
    brokenStores.set(
      target,
      FAULT_KIND_LABELS[kind] ?? (delayMs > 0 ? `${kind} ${delayMs} ms` : kind),
    );
  }
  for (const { id, state } of processes)
    if (state !== "up") brokenStores.set(id, PROCESS_STATE_LABELS[state] ?? state);
  // The stack runs Postgres as two processes, which a fault stops together.
  if (brokenStores.has("postgres")) brokenStores.delete("postgres-server");
  return brokenStores;
}
