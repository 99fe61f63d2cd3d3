/**
 * @module
 * The data view of the sorted store: the stores, their keys and their health.
 */

import { useSignal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import { Action } from "../../view/action-button.tsx";
import { Browser, type Query } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { Keys } from "../../view/data/keys.tsx";
import { Facts, Fold, Table } from "../../view/data/layout-parts.tsx";
import { formatSize } from "../../view/format.ts";
import { isAllowed } from "../../view/key-scopes.ts";
import { unwrap } from "../../view/unwrap.ts";
import { loadListEntry, PendingWork } from "./pending-work.tsx";

const STORE = "/bloom-sstable/stores/{store}";

type StoreProps = Pick<DataProps, "kv"> & { readonly store: string };
type Stats = NonNullable<AnswerOf<`GET ${typeof STORE}/stats`>["data"]>;
type VerifyResponse = NonNullable<AnswerOf<`POST ${typeof STORE}/verify`>["data"]>;
type VerifyProgress = Pick<VerifyResponse, "blocks" | "corrupt" | "cursor">;

/** The fraction of the memory limit above which writes are throttled. */
const LOW_MEMORY_FRACTION = 0.8;
/** The maximum number of corrupt blocks to list. A store with more is beyond repair. */
const CORRUPT_BLOCKS_MAX = 500;

export function Data({ kv }: DataProps) {
  const load = async (query: Query) => {
    const { data, error } = await kv.request("GET /bloom-sstable/stores", {
      query: { ...query, limit: 20 },
    });
    return {
      error,
      data: data && {
        ...data,
        entries: await Promise.all(data.stores.map(({ store }) => loadListEntry({ kv, store }))),
      },
    };
  };
  return (
    <Browser
      title="Stores"
      hasEscapedNames
      about="Choose a store to see its keys. A store is created when your application first writes to it."
      load={load}
      entries={({ entries }) => entries}
      opensAnyName
    >
      {(store) => (
        <>
          <PendingWork kv={kv} store={store} />
          <Keys
            kv={kv}
            of={STORE}
            store={store}
            placement={() => `in the Durable Object of ${displayName(store)}.`}
          />
          <Fold title="Size, compaction and corruption">
            <Health kv={kv} store={store} />
          </Fold>
        </>
      )}
    </Browser>
  );
}

/** The buttons are shown even if the statistics cannot be loaded. */
function Health({ kv, store }: StoreProps) {
  const path = { store };
  const compact = (dropDamage: boolean) =>
    kv.request(`POST ${STORE}/compact`, { path, body: { dropDamage } });
  return (
    <>
      <Loaded load={() => kv.request(`GET ${STORE}/stats`, { path })}>{renderStats}</Loaded>
      <div class="actions">
        <Command
          label="Flush the memtable"
          scope="admin"
          run={() => kv.request(`POST ${STORE}/flush`, { path })}
          done="The memtable is flushed."
        />
        <Command
          label="Compact all tables"
          scope="admin"
          description={`All tables of ${displayName(store)} are rewritten. This reclaims the space of deleted and overwritten values, and loses nothing. Requests are still served, but may be slower until it finishes.`}
          run={() => compact(false)}
          done="Started."
        />
      </div>
      <Verify kv={kv} store={store} />
      <Fold title="If data is corrupt and you cannot rewrite it" scope="admin">
        <Command
          label="Drop the corrupt data"
          scope="admin"
          isHarmful
          description={`${displayName(store)} continues without the corrupt data. Affected keys revert to their previous value or disappear, and deleted keys may reappear. This cannot be undone.`}
          run={() => compact(true)}
          done="Started."
        />
      </Fold>
    </>
  );
}

/**
 * Renders the statistics. Ratios without data are omitted, since a store that has just started has read nothing yet.
 */
function renderStats(stats: Stats) {
  const { damage, stalls, ledgerBytes, ledgerLimitBytes, levels, bloom, cache } = stats;
  const { sizeBytes = 0, limitBytes } = stats;
  const sum = (name: "tables" | "bytes") => levels.reduce((all, level) => all + level[name], 0);
  const ratio = (value: number | null, what: string) =>
    value !== null && `${value.toFixed(1)} ${what}`;
  const share = (part: number, rest: number, what: string) =>
    part + rest > 0 && `${Math.floor((100 * part) / (part + rest))}% ${what}`;
  return (
    <>
      {damage !== null && (
        <p class="problem">
          Stored data is corrupt, and compaction has stopped: {damage.detail} ({damage.table}).
          Writes will be rejected once too many tables are waiting for compaction.
        </p>
      )}
      {ledgerBytes > ledgerLimitBytes * LOW_MEMORY_FRACTION && (
        <p class="problem">Memory is low. Writes are throttled or briefly rejected.</p>
      )}
      <Facts
        of={{
          Size:
            limitBytes !== undefined && `${formatSize(sizeBytes)} of ${formatSize(limitBytes)}.`,
          "In memory": `${formatSize(stats.memtableBytes + stats.immutableBytes)}: the latest writes, which are also in the write-ahead log.`,
          "In tables": `${formatSize(sum("bytes"))} in ${formatCount(sum("tables"), "sorted table")} on disk.`,
          "Memory of all stores": `${formatSize(ledgerBytes)} of ${formatSize(ledgerLimitBytes)}, shared by the stores in one isolate.`,
          "Write stalls": `${formatCount(stalls, "write")} since the store was last started.`,
          "Write amplification": ratio(
            stats.writeAmplification,
            "bytes written to disk per byte stored.",
          ),
          Space: ratio(
            stats.spaceAmplification,
            "times the last level. Above 2, compact all tables.",
          ),
          "Read amplification": ratio(
            stats.readAmplification,
            "blocks per read of a key that is not in memory.",
          ),
          Filters: share(
            bloom.negatives,
            bloom.falsePositives,
            "of the tables without the requested key were skipped.",
          ),
          Cache: share(cache.l1.hits, cache.l1.misses, "of the needed blocks were in memory."),
        }}
      />
    </>
  );
}

function Verify({ kv, store }: StoreProps) {
  const checked = useSignal<VerifyProgress | null>(null);
  const run = async () => {
    let all: VerifyProgress = { blocks: 0, corrupt: [], cursor: "" };
    while (all.cursor !== null) {
      const query = { cursor: all.cursor };
      const page: VerifyProgress = await unwrap(
        kv.request(`POST ${STORE}/verify`, { path: { store }, query }),
      );
      const corrupt = [...all.corrupt, ...page.corrupt].slice(0, CORRUPT_BLOCKS_MAX);
      all = { blocks: all.blocks + page.blocks, corrupt, cursor: page.cursor };
      checked.value = all;
    }
  };
  if (!isAllowed("admin")) return null;
  const { blocks = 0, corrupt = [], cursor } = checked.value ?? {};
  return (
    <>
      <div class="actions">
        <Action run={run}>Check for corruption</Action>
      </div>
      <p class={corrupt.length > 0 ? "bad" : undefined} role="status">
        {cursor !== undefined &&
          `${formatCount(blocks, "block")} and the log were read${cursor === null ? "" : " so far"}. Corrupt: ${corrupt.length || "nothing"}.`}
      </p>
      {corrupt.length > 0 && (
        <Table
          title="Corruption"
          rows={corrupt}
          columns={{
            Table: ({ table }) => table,
            Block: ({ block }) => block,
            What: ({ detail }) => detail,
          }}
        />
      )}
    </>
  );
}
