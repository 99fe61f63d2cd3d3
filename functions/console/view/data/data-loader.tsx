/**
 * @module
 * Loads and displays data from the service. The whole page reloads its data after each change, so components never
 * notify each other. To show different data, give a component another `key`.
 */
import { signal, useSignal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect } from "preact/hooks";
import type { Problem } from "../../../../shared/client/index.ts";
import { untilInUse } from "../../app/idle.ts";
import { Action } from "../action-button.tsx";

export interface LoadResult<Data> {
  readonly data?: Data | undefined;
  readonly error?: Problem | undefined;
}

/** Statuses which only mean that the entry or list does not exist. They are not styled as errors. */
const NOT_FOUND_STATUSES: ReadonlySet<number> = new Set([404, 422]);

const refreshCount = signal(0);
const followUpCount = signal(0);

/** A failed load is retried, so that its error does not outlast the outage. */
const RETRY_DELAY_MS = 5_000;
const FOLLOW_UP_DELAYS_MS = [1_000, 4_000];
let followUpTimers: readonly ReturnType<typeof setTimeout>[] = [];

/** The number of components that are waiting for data. Polls do not count. */
export const pendingLoads = signal(0);

/**
 * The code of the error that an enclosing component shows. When a store is down, nested components get the same error
 * and do not repeat it.
 */
const OuterError = createContext<string | undefined>(undefined);

/** The number of the refresh that loaded the enclosing data. Without such data, nothing can be outdated. */
export const ShownRefresh = createContext(Number.POSITIVE_INFINITY);

/** Reloads all data on the page, and returns the number of this refresh. */
export function refresh(): number {
  refreshCount.value += 1;
  return refreshCount.value;
}

/** Reloads the data over the next seconds, after a change that has effects in the background. */
export function scheduleFollowUps(): void {
  for (const timer of followUpTimers) clearTimeout(timer);
  followUpTimers = FOLLOW_UP_DELAYS_MS.map((delayMs) =>
    setTimeout(() => (followUpCount.value += 1), delayMs),
  );
}

export interface LoadedProps<Data> {
  readonly load: () => Promise<LoadResult<Data>>;
  /** Returns the delay until the next poll, or undefined to stop. Polling pauses while the page is hidden or idle. */
  readonly pollDelayMs?: (data: Data) => number | undefined;
  /** The data is reloaded when this value changes. Unlike a new `key`, it keeps the old data and the focus meanwhile. */
  readonly reloadsOn?: unknown;
  /** Shows nothing until the data arrives. For data that is usually empty. */
  readonly isQuiet?: boolean;
  /** Exempts an expensive load from `scheduleFollowUps`, and from retries. */
  readonly skipsFollowUps?: boolean | undefined;
  readonly children: (data: Data) => ComponentChildren;
}

export function Loaded<Data>({
  load,
  pollDelayMs,
  reloadsOn,
  isQuiet,
  skipsFollowUps,
  children,
}: LoadedProps<Data>) {
  const lastResult = useSignal<LoadResult<Data>>({});
  const shownRefresh = useSignal(0);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isActive = true;
    const startedRefresh = refreshCount.peek();
    const read = async () => {
      const result = await load();
      if (!isActive) return;
      // After a retryable error, keep showing the last data.
      const { data } = result.error?.retryable ? lastResult.value : result;
      lastResult.value = { data, error: result.error };
      shownRefresh.value = startedRefresh;
      const retryMs = result.error?.retryable && !skipsFollowUps ? RETRY_DELAY_MS : undefined;
      const pauseMs = (data === undefined ? undefined : pollDelayMs?.(data)) ?? retryMs;
      if (pauseMs !== undefined) timer = setTimeout(poll, pauseMs);
    };
    const poll = async () => {
      await untilInUse();
      if (isActive) await read();
    };
    pendingLoads.value += 1;
    void read().finally(() => {
      pendingLoads.value -= 1;
    });
    return () => {
      isActive = false;
      clearTimeout(timer);
    };
  }, [refreshCount.value, skipsFollowUps || followUpCount.value, reloadsOn]);
  const outerError = useContext(OuterError);
  const { data, error } = lastResult.value;
  const isRepeated = data !== undefined && error?.code === outerError;
  if (data === undefined && error === undefined)
    return isQuiet ? null : <p class="soft">Loading …</p>;
  return (
    <OuterError.Provider value={error?.code ?? outerError}>
      {error !== undefined && !isRepeated && (
        <p class={NOT_FOUND_STATUSES.has(error.status) ? "soft" : "problem"} role="alert">
          {data !== undefined && "This is the last known state. "}
          {error.detail}
        </p>
      )}
      <ShownRefresh.Provider value={shownRefresh.value}>
        {data !== undefined && children(data)}
      </ShownRefresh.Provider>
    </OuterError.Provider>
  );
}

/** The pages of a list that have been loaded so far. */
export interface Pages<Row> {
  readonly rows: readonly Row[];
  /** The row that `lookUp` has found. It may also be among `rows`. */
  readonly exact: Row | undefined;
  readonly requests: number;
  /** Null if the list is complete. */
  readonly cursor: string | null;
}

export interface PagedProps<Page, Row> extends Pick<LoadedProps<Page>, "skipsFollowUps"> {
  /** @param from has no cursor for the first page */
  readonly load: (from: { readonly cursor?: string }) => Promise<LoadResult<Page>>;
  readonly rows: (page: Page) => readonly Row[];
  /** Whether the row is shown. Default: all are. */
  readonly isFound?: (row: Row) => boolean;
  /** Reads the wanted row directly. If it exists, only one page is loaded until the user asks for more. */
  readonly lookUp?: (() => Promise<LoadResult<Row>>) | undefined;
  /** The most pages to load before the user has to ask for more. */
  readonly requestsMax?: number;
  readonly moreLabel?: string;
  /** @param more the "Load more" button, unless the list is complete */
  readonly children: (pages: Pages<Row>, more: ComponentChildren) => ComponentChildren;
}

/**
 * The limits of one "Load more". A page may contain few matches or none, so pages are loaded until there are `found`
 * new matches, or `requestsMax` requests were made.
 */
const LOAD_MORE_LIMITS = { found: 20, requestsMax: 20 };

/** Loads a paginated list. A refresh rereads all pages that the user has asked for, so that their rows stay in view. */
export function Paged<Page extends object, Row>(props: PagedProps<Page, Row>) {
  const { load, rows: rowsOf, isFound = () => true, lookUp, children } = props;
  const extraPages = useSignal<{ readonly first: Pages<Row>; readonly all: Pages<Row> } | null>(
    null,
  );
  const loadPages = async (
    before: Pages<Row>,
    requestsMax = props.requestsMax ?? LOAD_MORE_LIMITS.requestsMax,
  ): Promise<LoadResult<Pages<Row>>> => {
    let { rows, requests, cursor } = before;
    const targetCount = rows.filter(isFound).length + LOAD_MORE_LIMITS.found;
    while (cursor !== null && rows.filter(isFound).length < targetCount) {
      const { data, error } = await load(cursor === "" ? {} : { cursor });
      if (data === undefined) return { error };
      // Some lists can return the same row on two pages.
      const uniqueRows = new Map(
        [...rows, ...rowsOf(data)].map((row) => [JSON.stringify(row), row]),
      );
      rows = [...uniqueRows.values()];
      cursor = "cursor" in data && typeof data.cursor === "string" ? data.cursor : null;
      requests += 1;
      if (requests - before.requests === requestsMax) break;
    }
    return { data: { ...before, rows, requests, cursor } };
  };
  const loadFirstPages = async (): Promise<LoadResult<Pages<Row>>> => {
    const { data: exact, error } = (await lookUp?.()) ?? {};
    // Other errors are expected, because a prefix need not be an existing or even a valid name.
    if (error !== undefined && (error.retryable || error.status >= 500)) return { error };
    const start = { rows: [], exact, requests: 0, cursor: "" };
    const requestsMin = extraPages.peek()?.all.requests ?? 0;
    let result = await (exact === undefined ? loadPages(start) : loadPages(start, 1));
    while (result.data?.cursor && result.data.requests < requestsMin)
      result = await loadPages(result.data);
    return result;
  };
  return (
    <Loaded load={loadFirstPages} skipsFollowUps={props.skipsFollowUps}>
      {(first) => {
        const pages = extraPages.value?.first === first ? extraPages.value.all : first;
        const loadMore = async () => {
          const { data, error } = await loadPages(pages);
          if (data === undefined) throw new Error(error?.detail);
          extraPages.value = { first, all: data };
        };
        return children(
          pages,
          pages.cursor !== null && <Action run={loadMore}>{props.moreLabel ?? "Load more"}</Action>,
        );
      }}
    </Loaded>
  );
}
