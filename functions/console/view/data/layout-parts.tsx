/** @module Components of data views: definition lists, tables and collapsible sections. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { Scope } from "../../../../shared/config/scopes-and-tenants.ts";
import { formatDuration } from "../format.ts";
import { isAllowed } from "../key-scopes.ts";

/** A definition list. Entries whose value is undefined or false are omitted. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }) {
  const presentEntries = Object.entries(of).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  return (
    <dl class="facts">
      {presentEntries.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export interface TableProps<Row> {
  /** What the table lists, for screen readers. */
  readonly title: string;
  readonly rows: readonly Row[];
  /** The function that renders each column's cells, by heading. */
  readonly columns: Readonly<Record<string, (row: Row) => ComponentChildren>>;
  /**
   * Returns a stable key. Rows with buttons need one, so that each button stays with its row when other rows are
   * removed.
   */
  readonly keyOf?: (row: Row) => string;
  /** Renders a row's buttons. */
  readonly actions?: (row: Row) => ComponentChildren;
  /** The text to show if there are no rows. */
  readonly empty?: string;
}

/** On a narrow screen, each row becomes a card. */
export function Table<Row>({ title, rows, columns, keyOf, actions, empty }: TableProps<Row>) {
  const [first] = rows;
  if (first === undefined) return <p class="soft">{empty ?? "None."}</p>;
  const cells = Object.entries(columns).map(([name, cell]) => {
    return { name, cell, kind: typeof cell(first) === "number" ? "number" : undefined };
  });
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need it to scroll the table.
    <section class="table" aria-label={title} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {cells.map(({ name, kind }) => (
              <th key={name} class={kind}>
                {name}
              </th>
            ))}
            {actions && <td />}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keyOf?.(row) ?? index}>
              {cells.map(({ name, cell, kind }) => (
                <td key={name} class={kind} data-name={name}>
                  <div class="cell">{cell(row)}</div>
                </td>
              ))}
              {actions && (
                <td>
                  <div class="actions">{actions(row)}</div>
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

interface FoldProps {
  readonly title: string;
  /** For a section with nothing but buttons: it is hidden like them if the API key is known to lack this scope. */
  readonly scope?: Scope;
  readonly children: ComponentChildren;
}

/** A collapsible section. Its content is rendered, and so loads its data, only while it is open. */
export function Fold(props: FoldProps) {
  const isOpen = useSignal(false);
  if (props.scope !== undefined && !isAllowed(props.scope)) return null;
  return (
    <details class="fold" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>{props.title}</summary>
      {isOpen.value && props.children}
    </details>
  );
}

/** Formats a timestamp in the user's locale and time zone. */
export function formatTime(atMs: number): string {
  return new Date(atMs).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
}

/** A time, and how far ahead or ago it is. */
export function Time({ atMs }: { readonly atMs: number }) {
  const aheadMs = atMs - Date.now();
  const duration = formatDuration(Math.abs(aheadMs));
  return (
    <>
      <time dateTime={new Date(atMs).toISOString()}>{formatTime(atMs)}</time>
      <small>{aheadMs > 0 ? `in ${duration}` : `${duration} ago`}</small>
    </>
  );
}
