/** @module Shows a list one page at a time, for lists that are too long to grow with "Load more". */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { Action } from "../action-button.tsx";
import { Loaded, type LoadResult } from "./data-loader.tsx";

interface PagerProps<Page> {
  /** What is listed, for screen readers. */
  readonly title: string;
  /** @param from has no cursor for the first page */
  readonly load: (from: { readonly cursor?: string }) => Promise<LoadResult<Page>>;
  readonly children: (page: Page, isFirst: boolean) => ComponentChildren;
}

/** A refresh stays on the current page. */
export function Pager<Page extends { readonly cursor: string | null }>(props: PagerProps<Page>) {
  const { title, load, children } = props;
  /** The cursors that led to the current page. */
  const trail = useSignal<readonly string[]>([]);
  const container = useRef<HTMLDivElement>(null);
  const loadPage = async (): Promise<LoadResult<{ page: Page; cursors: readonly string[] }>> => {
    const cursors = trail.value;
    const cursor = cursors.at(-1);
    const { data, error } = await load(cursor === undefined ? {} : { cursor });
    // The list was deleted and created again.
    if (error?.code === "bad_cursor" && cursor !== undefined) trail.value = [];
    return { error, data: data && { page: data, cursors } };
  };
  const button = (label: string, cursors: readonly string[] | false) => {
    const turn = async () => {
      if (cursors) trail.value = cursors;
      // Scrolling a list whose start is in view would move the button away from the pointer.
      const list = container.current;
      if (list !== null && list.getBoundingClientRect().top < 0) list.scrollIntoView();
    };
    return (
      <Action run={turn} disabled={!cursors}>
        {label}
      </Action>
    );
  };
  return (
    <div class="pager" ref={container}>
      <Loaded load={loadPage} reloadsOn={trail.value}>
        {({ page, cursors }) => (
          <>
            {(cursors.length > 0 || page.cursor !== null) && (
              <nav class="actions" aria-label={`${title}: pages`}>
                {button("First", cursors.length > 0 && [])}
                {button("Previous", cursors.length > 0 && cursors.slice(0, -1))}
                {button("Next", page.cursor !== null && [...cursors, page.cursor])}
                <span role="status">Page {cursors.length + 1}</span>
              </nav>
            )}
            {children(page, cursors.length === 0)}
          </>
        )}
      </Loaded>
    </div>
  );
}
