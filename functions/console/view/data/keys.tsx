/**
 * @module
 * The browser of keys, for the four patterns that have them. Edit and Delete apply only to the version that is shown, and Edit
 * retains the content type, the expiry and the timer.
 */

import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { Client } from "../../../../shared/client/index.ts";
import { typeHeaders } from "../../../../shared/client/patterns/key-value/value-codec.ts";
import { formatDuration } from "../format.ts";
import { Browser } from "./browser.tsx";
import { Command } from "./command-button.tsx";
import { throwOnConflict } from "./conflicts.ts";
import { Loaded, type LoadResult } from "./data-loader.tsx";
import { formatBytesPreview, formatPreview, isJson } from "./format-value.ts";
import { SendTimer } from "./key-timer.tsx";
import { toValue, ValueEditor } from "./value-editor.tsx";

export interface KeysProps {
  readonly kv: Client;
  readonly of:
    | "/coordinator-ring"
    | "/quorum-consistency"
    | "/sharding-replica"
    | "/bloom-sstable/stores/{store}";
  /** The name of a sorted store. Only a sorted store lists its keys in order. */
  readonly store?: string;
  /** Renders one line that describes where a key is stored. */
  readonly placement: (key: string) => ComponentChildren;
  /** Wraps each read, to explain why it fails. A listing has no `key`. */
  readonly watchRead?: <Data>(
    read: Promise<LoadResult<Data>>,
    key?: string,
  ) => Promise<LoadResult<Data>>;
}

const PAGE_SIZE = 20;
const SECOND_MS = 1_000;

const NEW_KEY_FIELDS = {
  key: { label: "Key" },
  value: { label: "Value, as JSON or text", kind: "lines", isOptional: true },
  seconds: {
    label: "Seconds until it expires (optional)",
    kind: "number",
    isOptional: true,
    sentAs: "ttlMs",
  },
} as const;

export function Keys(props: KeysProps) {
  const { kv, of, store = "", watchRead = (read) => read } = props;
  const isReversed = useSignal(false);
  const order = isReversed.value ? ({ reverse: "true" } as const) : {};
  const create = (text: (name: keyof typeof NEW_KEY_FIELDS) => string) => {
    const [key, body, seconds] = [text("key"), text("value"), text("seconds")];
    const query = seconds === "" ? {} : { ttlMs: Math.round(Number(seconds) * SECOND_MS) };
    const type = isJson(body) ? "application/json" : "text/plain; charset=utf-8";
    const headers = { "If-None-Match": "*", "Content-Type": type };
    const write = kv.request(`PUT ${of}/keys/{key}`, {
      path: { store, key },
      query,
      headers,
      body,
    });
    return throwOnConflict(`${key} already exists and was not changed.`, write);
  };
  const lookUp = async (name: string) => {
    const { data, error } = await readValue(props, name);
    if (data === undefined) return { error };
    const leftMs = data.expiresAtMs && Math.round(data.expiresAtMs - performance.now());
    return { data: { name, note: formatTtl(leftMs), preview: formatBytesPreview(data.bytes) } };
  };
  return (
    <Browser
      title="Keys"
      about="Choose a key to see its value, change it, and find out where it is stored."
      load={(from) =>
        watchRead(
          kv.request(`GET ${of}/keys`, {
            path: { store },
            query: { ...from, ...readOptions(of), ...order, limit: PAGE_SIZE },
          }),
        )
      }
      entries={({ items }) =>
        (store === "" ? items.toSorted((a, b) => (a.key < b.key ? -1 : 1)) : items).map(
          ({ key, valueBase64 = "", expiresInMs }) => ({
            name: key,
            note: formatTtl(expiresInMs),
            preview: formatPreview(valueBase64),
          }),
        )
      }
      lookUp={store === "" || isReversed.value ? lookUp : undefined}
      order={order.reverse ?? ""}
      opensAnyName
      isExpensive={store === ""}
      tools={
        <>
          {store !== "" && (
            <button
              type="button"
              class="action"
              aria-pressed={isReversed.value}
              onClick={() => (isReversed.value = !isReversed.value)}
            >
              Reverse order
            </button>
          )}
          <Command
            label="New key"
            fields={NEW_KEY_FIELDS}
            button="Store"
            run={create}
            done="Stored."
            opens="key"
          />
        </>
      }
    >
      {(key) => <Key {...props} name={key} />}
    </Browser>
  );
}

function Key(props: KeysProps & { readonly name: string }) {
  const { kv, of, store = "", placement, name: key } = props;
  const path = { store, key };
  return (
    <Loaded load={() => readValue(props, key)}>
      {(value) => (
        <ValueEditor
          name={key}
          value={value}
          placement={placement(key)}
          put={(body, condition, query) =>
            kv.request(`PUT ${of}/keys/{key}`, {
              path,
              query,
              headers: { ...condition, ...typeHeaders(value.type) },
              body,
            })
          }
          remove={(headers) => kv.request(`DELETE ${of}/keys/{key}`, { path, headers })}
        >
          {value.timer && (
            <SendTimer kv={kv} label="Send the timer now" path={path} timer={value.timer} />
          )}
        </ValueEditor>
      )}
    </Loaded>
  );
}

async function readValue({ kv, of, store = "", watchRead }: KeysProps, key: string) {
  const read = kv.request(`GET ${of}/keys/{key}`, {
    path: { store, key },
    query: readOptions(of),
  });
  const { data, error } = await (watchRead?.(read, key) ?? read);
  return { error, data: data && toValue(new Uint8Array(await data.arrayBuffer()), data) };
}

function formatTtl(leftMs: number | undefined): string | undefined {
  return leftMs === undefined ? undefined : `${formatDuration(leftMs)} left`;
}

/** Read shards from the primary, because a replica may lack a recent change. */
function readOptions(of: KeysProps["of"]) {
  return of === "/sharding-replica" ? ({ read: "primary" } as const) : {};
}
