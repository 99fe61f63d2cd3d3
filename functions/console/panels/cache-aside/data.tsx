/**
 * @module
 * The cache's data view: cached values, items in Postgres, and statistics.
 */

import { useContext } from "preact/hooks";
import { ID_BYTES_MAX, storedCacheId } from "../../../../shared/client/methods/stored-name.ts";
import { linkTo } from "../../app/hash-route.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser, type ListEntry } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { throwOnConflict } from "../../view/data/conflicts.ts";
import { Loaded } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { parseJsonInput } from "../../view/data/format-value.ts";
import { Facts, Fold } from "../../view/data/layout-parts.tsx";
import { toValue, ValueEditor } from "../../view/data/value-editor.tsx";
import { ViewedTarget } from "../../view/data/viewed-target.ts";

const ITEM = "/cache-aside/items/{id}";

export function Data({ kv, at: [view] }: DataProps) {
  const target = useContext(ViewedTarget);
  if (target === null) return <Items kv={kv} />;
  if (target.mount?.databases.postgres === false) return <CachedValues kv={kv} />;
  const activeTab = view === "items" ? view : "cached";
  const tab = (name: string, label: string) => (
    <a
      href={linkTo("cache-aside", "data", name)}
      aria-current={name === activeTab ? "page" : undefined}
    >
      {label}
    </a>
  );
  return (
    <>
      <nav class="tabs" aria-label="Cache">
        {tab("cached", "Cached values")}
        {tab("items", "Items in Postgres")}
      </nav>
      {activeTab === "items" ? <Items kv={kv} under="items" /> : <CachedValues kv={kv} />}
    </>
  );
}

function Items({ kv, ...routeProps }: Pick<DataProps, "kv"> & { readonly under?: string }) {
  const create = (id: string, json: string) => {
    const input = { path: { id }, headers: { "If-None-Match": "*" }, body: parseJsonInput(json) };
    return throwOnConflict(
      `${id} already exists and was not changed.`,
      kv.request(`PUT ${ITEM}`, input),
    );
  };
  return (
    <>
      <Browser
        title="Items"
        hasEscapedNames
        {...routeProps}
        about="The list comes from Postgres. Choose an item to read it through the cache."
        load={(query) => kv.request("GET /cache-aside/items", { query: { ...query, limit: 20 } })}
        entries={({ items }) =>
          items.map(({ id, value }) => ({ name: id, preview: JSON.stringify(value).slice(0, 90) }))
        }
        isExpensive
        tools={
          <Command
            label="New item"
            fields={{ id: { label: "Id" }, json: { label: "Value (JSON)", kind: "lines" } }}
            button="Store"
            run={(text) => create(text("id"), text("json"))}
            done="Stored."
            opens="id"
          />
        }
      >
        {(id) => <Item kv={kv} id={id} />}
      </Browser>
      <Fold title="Cache statistics">
        <Loaded load={() => kv.request("GET /cache-aside/stats")}>
          {({ hits, misses, stale, coalesced, databaseQueries, outboxPending, breaker }) => (
            <Facts
              of={{
                "Cache hits": hits,
                "Hits on a value that was due for a refresh": stale,
                "Misses, loaded from Postgres": misses,
                "Misses that waited for another reader's load": coalesced,
                "Postgres queries for items": databaseQueries,
                "Changed items whose old value may still be cached": outboxPending ?? (
                  <b class="bad">Postgres is unavailable or not configured.</b>
                ),
                Redis: breaker !== "closed" && (
                  <b class="bad">is unavailable. Reads go to Postgres, and writes fail.</b>
                ),
              }}
            />
          )}
        </Loaded>
      </Fold>
    </>
  );
}

function Item({ kv, id }: Pick<DataProps, "kv"> & { readonly id: string }) {
  const path = { id };
  const load = async () => {
    const { data, error, response } = await kv.request(`GET ${ITEM}`, { path });
    if (error !== undefined) return { error };
    const value = toValue(new TextEncoder().encode(JSON.stringify(data)), response);
    return { data: { value, age: response.headers.get("Age") } };
  };
  return (
    <Loaded load={load}>
      {({ value, age }) => (
        <ValueEditor
          name={displayName(id)}
          value={value}
          placement={`in Postgres. This copy was cached ${age ?? 0} s ago.`}
          put={(text, headers) =>
            kv.request(`PUT ${ITEM}`, { path, headers, body: parseJsonInput(text) })
          }
          remove={(headers) => kv.request(`DELETE ${ITEM}`, { path, headers })}
        >
          <Command
            label="Reload from Postgres"
            run={() => kv.request("POST /cache-aside/invalidate", { body: { ids: [id] } })}
            done="The cached copy is invalidated."
          />
        </ValueEditor>
      )}
    </Loaded>
  );
}

type KvProps = Pick<DataProps, "kv">;

/** Reads a cached value without taking its lease. On a miss, `grant` is null. */
function peek(kv: DataProps["kv"], id: string) {
  return kv.request("GET /cache-aside/loaded/{id}", { path: { id }, query: { peek: "true" } });
}

/** Only an ID that the service cannot store is escaped, and then padded with `=`. */
function displayCacheId(id: string): string {
  return id.length > ID_BYTES_MAX ? displayName(id) : id;
}

function toCachedEntry(name: string): ListEntry {
  const label = displayCacheId(name);
  return { name, label, alias: label };
}

/** Lists the values that `kv.cached` has stored. */
function CachedValues({ kv }: KvProps) {
  const lookUp = async (id: string) => {
    const name = await storedCacheId(id);
    const { data, error } = await peek(kv, name);
    return data === undefined || data.grant === null ? { error } : { data: toCachedEntry(name) };
  };
  return (
    <Browser
      title="Cached values"
      about="The values that kv.cached has stored. Choose one to read or invalidate it."
      load={({ prefix: _, ...query }) => kv.request("GET /cache-aside/loaded", { query })}
      entries={({ ids }) => ids.toSorted().map(toCachedEntry)}
      headingOf={displayCacheId}
      lookUp={lookUp}
      under="cached"
      isExpensive
      opensAnyName
    >
      {(id) => <CachedValue kv={kv} id={id} />}
    </Browser>
  );
}

function CachedValue({ kv, id }: KvProps & { readonly id: string }) {
  return (
    <Loaded load={() => peek(kv, id)}>
      {({ value, grant }) => (
        <>
          {grant === null ? (
            <p>
              No fresh value is cached under this ID. Calls with <code>staleWhileRevalidateMs</code>{" "}
              may still get an expired one.
            </p>
          ) : (
            <figure class="value">
              <pre>{JSON.stringify(value, null, 2) ?? "undefined"}</pre>
            </figure>
          )}
          <Command
            label="Invalidate"
            run={() => kv.request("POST /cache-aside/invalidate", { body: { ids: [id] } })}
            done="The next read loads it again."
            closes
          />
        </>
      )}
    </Loaded>
  );
}
