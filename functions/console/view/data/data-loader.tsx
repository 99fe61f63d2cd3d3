/**
 * @module
 * Loads and displays data from the service. The whole page reloads its data after each change, so components never
 * notify each other. To show different data, give a component another `key`.
 */
import { signal, useSignal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect } from "preact/hooks";
import type { Problem } from "../../../../shared/client/index.ts";
import { Action } from "../action-button.tsx";

export interface Answer<Data> {
  readonly data?: Data | undefined;
  readonly error?: Problem | undefined;
}

/** There is no such thing, or no such list. */
const NO_TROUBLE: ReadonlySet<number> = new Set([404, 422]);

const changes = signal(0);

/** The number of components that are waiting for data. Polls do not count. */
export const pendingLoads = signal(0);

/** The code of the error that an enclosing component shows. When a store is down, all those within it get the same one. */
const OuterError = createContext<string | undefined>(undefined);

/** Reads everything that the page shows again. */
export function refresh(): void {
  changes.value += 1;
}

export interface LoadedProps<Data> {
  readonly load: () => Promise<Answer<Data>>;
  /** When to read it again by itself, while somebody looks. Undefined: never. */
  readonly againInMs?: (data: Data) => number | undefined;
  readonly children: (data: Data) => ComponentChildren;
}

export function Loaded<Data>({ load, againInMs, children }: LoadedProps<Data>) {
  const shown = useSignal<Answer<Data>>({});
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isWanted = true;
    const read = async () => {
      const answer = timer !== undefined && document.hidden ? shown.value : await load();
      if (!isWanted) return;
      // What is known already helps more than an error alone.
      const { data } = answer.error?.retryable ? shown.value : answer;
      shown.value = { data, error: answer.error };
      const pauseMs = data === undefined ? undefined : againInMs?.(data);
      if (pauseMs !== undefined) timer = setTimeout(read, pauseMs);
    };
    pendingLoads.value += 1;
    void read().finally(() => {
      pendingLoads.value -= 1;
    });
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [changes.value]);
  const outerError = useContext(OuterError);
  const { data, error } = shown.value;
  const isRepeated = data !== undefined && error?.code === outerError;
  if (data === undefined && error === undefined) return <p class="soft">Loading …</p>;
  return (
    <OuterError.Provider value={error?.code ?? outerError}>
      {error !== undefined && !isRepeated && (
        <p class={NO_TROUBLE.has(error.status) ? "soft" : "problem"} role="alert">
          {data !== undefined && "This is the last known state. "}
          {error.detail}
        </p>
      )}
      {data !== undefined && children(data)}
    </OuterError.Provider>
  );
}

/** The pages of a list that are read so far. */
export interface Pages<Row> {
  readonly rows: readonly Row[];
  readonly requests: number;
  /** Null: the list is complete. */
  readonly cursor: string | null;
}

export interface PagedProps<Page, Row> {
  /** @param from has no cursor for the first page */
  readonly load: (from: { readonly cursor?: string }) => Promise<Answer<Page>>;
  readonly rows: (page: Page) => readonly Row[];
  /** Whether the row is shown. Default: all are. */
  readonly isFound?: (row: Row) => boolean;
  /** @param more a button that reads on, unless the list is complete */
  readonly children: (pages: Pages<Row>, more: ComponentChildren) => ComponentChildren;
}

/** Pages may have little or nothing of what is wanted. One step reads until it has found enough, or has made so many requests. */
const STEP = { found: 20, requestsMax: 20 };

/** A list that the service gives page by page. */
export function Paged<Page extends object, Row>(props: PagedProps<Page, Row>) {
  const { load, rows: rowsOf, isFound = () => true, children } = props;
  const later = useSignal<{ readonly first: Pages<Row>; readonly all: Pages<Row> } | null>(null);
  const step = async (before: Pages<Row>): Promise<Answer<Pages<Row>>> => {
    let { rows, requests, cursor } = before;
    const enough = rows.filter(isFound).length + STEP.found;
    while (cursor !== null && rows.filter(isFound).length < enough) {
      const { data, error } = await load(cursor === "" ? {} : { cursor });
      if (data === undefined) return { error };
      // Some lists have a row in two pages.
      const known = new Map([...rows, ...rowsOf(data)].map((row) => [JSON.stringify(row), row]));
      rows = [...known.values()];
      cursor = "cursor" in data && typeof data.cursor === "string" ? data.cursor : null;
      requests += 1;
      if (requests - before.requests === STEP.requestsMax) break;
    }
    return { data: { rows, requests, cursor } };
  };
  return (
    <Loaded load={() => step({ rows: [], requests: 0, cursor: "" })}>
      {(first) => {
        const pages = later.value?.first === first ? later.value.all : first;
        const readOn = async () => {
          const { data, error } = await step(pages);
          if (data === undefined) throw new Error(error?.detail);
          later.value = { first, all: data };
        };
        return children(pages, pages.cursor !== null && <Action run={readOn}>Load more</Action>);
      }}
    </Loaded>
  );
}
