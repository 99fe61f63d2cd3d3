/**
 * @module
 * The layout of all data views: a searchable list of names, with the selected entry beside it. That entry may contain
 * another list. Each selected name is a segment of the URL: `#/bloom-sstable/data/<store>/<key>`.
 */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useContext, useEffect, useRef } from "preact/hooks";
import { currentRoute, linkTo } from "../../app/hash-route.ts";
import { RouteContext } from "./command-button.tsx";
import { type LoadResult, Paged, type Pages, refresh } from "./data-loader.tsx";
import {
  displayName,
  type NameSearch,
  searchEscapedNames,
  searchPlainNames,
} from "./display-name.ts";
import { ViewedTarget } from "./viewed-target.ts";

export interface ListEntry {
  readonly name: string;
  /** Shown instead of the name. */
  readonly label?: string;
  /** Another name by which a search finds the entry. */
  readonly alias?: string;
  /** Shown beside the name. */
  readonly note?: string | undefined;
  /** Shown below the name. */
  readonly preview?: string | undefined;
  readonly isBad?: boolean;
  /** The entry of the nested list that opens along with this one. */
  readonly opens?: string | undefined;
}

export interface Query {
  readonly prefix: string;
  readonly cursor?: string;
}

export interface BrowserProps<Page> {
  /** The list's heading, such as "Keys". */
  readonly title: string;
  /** An explanation that is shown while no entry is selected. */
  readonly about: string;
  /** Loads one page. It may ignore the prefix, because the loaded entries are also filtered in the browser. */
  readonly load: (query: Query) => Promise<LoadResult<Page>>;
  readonly entries: (page: Page) => readonly ListEntry[];
  /**
   * Reads the entry with exactly this name, and returns no data if there is none. A search lists that entry first. Every
   * long list that is not sorted by name needs this, because a search reads only its first pages.
   */
  readonly lookUp?: ((name: string) => Promise<LoadResult<ListEntry>>) | undefined;
  /** Identifies the list's sort order. The list resets when this value changes. */
  readonly order?: string;
  /** An extra URL segment before the selected name. */
  readonly under?: string;
  /** Whether the names are stored escaped. If so, they are shown and searched as the application writes them. */
  readonly hasEscapedNames?: boolean;
  /** Whether the user can open a name that the list does not contain, or has not loaded yet. */
  readonly opensAnyName?: boolean;
  /**
   * Whether listing takes many commands or initializes nodes. If so, a deployed service's own console loads the list
   * only after a search.
   */
  readonly isExpensive?: boolean;
  /** Puts a nested list above the open entry, which then has the full width. For short lists. */
  readonly isStacked?: boolean;
  /** Returns the heading of the selected entry. Default: its name. */
  readonly headingOf?: (name: string) => string;
  /** Buttons above the list. */
  readonly tools?: ComponentChildren;
  /** Renders the selected entry. */
  readonly children: (name: string) => ComponentChildren;
}

export function Browser<Page extends object>(props: BrowserProps<Page>) {
  const { title, about, load, entries, lookUp, order, under, opensAnyName, isExpensive } = props;
  const parentRoute = useContext(RouteContext);
  const top = [currentRoute.value[0] ?? "", "data"];
  const listRoute = [...(parentRoute ?? top), ...(under === undefined ? [] : [under])];
  const selectedName = currentRoute.value[listRoute.length];
  const isViewer = useContext(ViewedTarget) !== null;
  const noSearch = isExpensive && !LOCAL_STACK && !isViewer ? null : searchPlainNames("");
  const activeSearch = useSignal(noSearch);
  const search = activeSearch.value;
  const display = (name: string) => (props.hasEscapedNames ? displayName(name) : name);
  const [list, detailSection] = [useRef<HTMLElement>(null), useRef<HTMLElement>(null)];
  const previousName = useRef(selectedName);
  // Move the focus, because a narrow screen shows either the list or the selected entry.
  useEffect(() => {
    if (previousName.current !== selectedName)
      (selectedName === undefined ? list : detailSection).current?.focus();
    previousName.current = selectedName;
  }, [selectedName]);
  const submit = async (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget).get("prefix"));
    if (text === search?.text) refresh();
    activeSearch.value = props.hasEscapedNames
      ? await searchEscapedNames(text)
      : searchPlainNames(text);
  };
  const link = ({ name, label = name, note, preview, isBad, opens }: ListEntry, exact?: string) => (
    <li key={name} class={name === exact ? "exact" : undefined}>
      <a
        href={linkTo(...listRoute, name, ...(opens === undefined ? [] : [opens]))}
        aria-current={name === selectedName ? "true" : undefined}
      >
        <b>{display(label)}</b> <small class={isBad ? "bad" : undefined}>{note}</small>{" "}
        {preview !== undefined && <span>{preview}</span>}
      </a>
    </li>
  );
  const renderResults = (search: NameSearch) => {
    const { text, prefix, exactName } = search;
    const isFound = (entry: ListEntry) => matchEntry(search, entry) !== "no";
    return (
      <Paged
        key={`${order} ${text}`}
        load={(from) => load({ prefix, ...from })}
        rows={entries}
        isFound={isFound}
        lookUp={lookUp && text ? () => lookUp(exactName) : undefined}
      >
        {(pages, more) => {
          const exact = pages.exact ?? pages.rows.find(({ name }) => name === exactName);
          const rows = [...(exact === undefined ? [] : [exact]), ...pages.rows.filter(isFound)];
          const matches = [...new Map(rows.map((row) => [row.name, row])).values()];
          return (
            <>
              <ul>{matches.map((row) => link(row, exact?.name))}</ul>
              <footer>
                <p role="status">{describeResults(pages, matches, search)}</p>
                {more}
              </footer>
            </>
          );
        }}
      </Paged>
    );
  };
  const heading = (name: string) => display(props.headingOf?.(name) ?? name);
  const [Title, Name] = parentRoute === null ? (["h2", "h2"] as const) : (["h3", "h3"] as const);
  const classes = [
    "browser",
    selectedName !== undefined && "has-open",
    props.isStacked && "stacked",
  ];
  return (
    <div class={classes.filter(Boolean).join(" ")}>
      <section class="names" aria-label={title} ref={list} tabIndex={-1}>
        <div class="top">
          <Title>{title}</Title>
          <RouteContext.Provider value={listRoute}>{props.tools}</RouteContext.Provider>
        </div>
        <form onSubmit={submit}>
          <input
            name="prefix"
            type="search"
            placeholder="ID or prefix"
            aria-label={`Search ${title.toLowerCase()}`}
            autocapitalize="off"
            spellcheck={false}
            onInput={({ currentTarget }) => {
              if (currentTarget.value === "" && search?.text) activeSearch.value = noSearch;
            }}
          />
          <button type="submit" class="action">
            Search
          </button>
        </form>
        {search === null ? (
          <footer>Leave the search empty to list everything.</footer>
        ) : (
          renderResults(search)
        )}
        {opensAnyName && search?.text && (
          <a class="any-name" href={linkTo(...listRoute, search.exactName)}>
            Open exactly “{search.text}”
          </a>
        )}
      </section>
      {selectedName === undefined ? (
        <p class="about">{about}</p>
      ) : (
        <section
          class="opened"
          key={selectedName}
          aria-label={`${title}: ${heading(selectedName)}`}
          ref={detailSection}
          tabIndex={-1}
        >
          <a class="back" href={linkTo(...listRoute)}>
            ← {title}
          </a>
          <div class="top">
            <Name>{heading(selectedName)}</Name>
            {parentRoute === null && !isViewer && (
              <button type="button" class="action" onClick={refresh}>
                Refresh
              </button>
            )}
          </div>
          <RouteContext.Provider value={[...listRoute, selectedName]}>
            {props.children(selectedName)}
          </RouteContext.Provider>
        </section>
      )}
    </div>
  );
}

function matchEntry({ match }: NameSearch, { name, alias }: ListEntry) {
  return alias !== undefined && match(alias) === "yes" ? "yes" : match(name);
}

/** Describes the results, and makes clear whether the search is complete. */
function describeResults(
  { rows, exact, requests, cursor }: Pages<ListEntry>,
  matches: readonly ListEntry[],
  search: NameSearch,
): string {
  const { text } = search;
  const unknown = matches.filter((entry) => matchEntry(search, entry) === "unknown").length;
  const found = matches.length - unknown;
  const caveat =
    unknown === 0 ? "" : ` ${unknown} more may, but only the start of a long name is stored.`;
  const prefixClause = text === "" ? "" : ` ${found > 1 ? "begin" : "begins"} with “${text}”`;
  if (cursor === null)
    return `${found || "None"}${prefixClause || (found > 0 ? " in total" : "")}.${caveat}`;
  if (exact !== undefined) return `${found} found so far. More may begin with “${text}”.`;
  const pages = requests === 1 ? "page" : `${requests} pages`;
  const isFiltered = rows.some((entry) => matchEntry(search, entry) === "no");
  const searchedText = isFiltered ? rows.length.toLocaleString("en") : pages;
  return `${found || "None"} in the first ${searchedText}${prefixClause}. There may be more.`;
}
