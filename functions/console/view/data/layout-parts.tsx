/** @module Components of data views: definition lists, tables and collapsible sections. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";

/** Names with their values. Those that are undefined or false are left out. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }) {
  const known = Object.entries(of).filter(([, value]) => value !== undefined && value !== false);
  return (
    <dl class="facts">
      {known.map(([name, value]) => (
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
  /** By their headings. */
  readonly columns: Readonly<Record<string, (row: Row) => ComponentChildren>>;
  /** For rows with buttons, which must stay with their row when others go. */
  readonly keyOf?: (row: Row) => string;
  /** A row's buttons. */
  readonly actions?: (row: Row) => ComponentChildren;
  /** Instead of a table without rows. */
  readonly empty?: string;
}

/** Where room is scarce, each row becomes a card. */
export function Table<Row>({ title, rows, columns, keyOf, actions, empty }: TableProps<Row>) {
  const [first] = rows;
  if (first === undefined) return <p class="soft">{empty ?? "None."}</p>;
  const cells = Object.entries(columns).map(([name, cell]) => {
    return { name, cell, kind: typeof cell(first) === "number" ? "number" : undefined };
  });
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without it nobody can scroll the table with the keyboard.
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

/** What it contains is read only while it is open. */
export function Fold(props: { readonly title: string; readonly children: ComponentChildren }) {
  const isOpen = useSignal(false);
  return (
    <details class="fold" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>{props.title}</summary>
      {isOpen.value && props.children}
    </details>
  );
}

/** A time of the service, on the reader's clock. */
export function when(atMs: number): string {
  return new Date(atMs).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
}

/** "1 message", "1,200 messages". */
export function counted(count: number, what: string): string {
  return `${count.toLocaleString("en")} ${what}${count === 1 ? "" : "s"}`;
}
