/** @module How a store is doing, and what an operator can do about it. The buttons are there also when nothing can be read. */
import { useSignal } from "@preact/signals";
import { Action } from "../../../view/action.tsx";
import { Confirm } from "../../../view/confirm.tsx";
import { Loaded } from "../../../view/loaded.tsx";
import { must } from "../../../view/must.ts";
import { Table } from "../../../view/table.tsx";
import type { StoreStats } from "../story.ts";
import { factsOf, verdictOn } from "./in-plain-words.ts";
import type { OfStore } from "./of-store.ts";
import { Verify } from "./verify.tsx";

export function StoreHealth({ kv, store }: OfStore) {
  const readings = useSignal(0);
  const path = { store };
  const readAgain = () => {
    readings.value += 1;
  };
  const flush = () => must(kv.request("POST /bloom-sstable/stores/{store}/flush", { path }));
  const compact = (dropDamage: boolean) =>
    must(kv.request("POST /bloom-sstable/stores/{store}/compact", { path, body: { dropDamage } }));
  return (
    <>
      <h2>{store}</h2>
      <Loaded
        of={[kv, store, readings.value]}
        load={() => kv.request("GET /bloom-sstable/stores/{store}/stats", { path })}
      >
        {(stats) => <Numbers {...stats} />}
      </Loaded>
      <div class="actions">
        <Action run={async () => readAgain()}>Read the numbers again</Action>
        <Action run={() => flush().then(readAgain)}>Write memory into a table</Action>
        <Confirm
          label="Merge all tables"
          says={`All tables of ${store} are read and written anew. This frees the space of deleted and replaced values, and loses nothing. Requests go on, but may be slower until it is done.`}
          run={() => compact(false).then(readAgain)}
        />
      </div>
      <Verify kv={kv} store={store} />
      <div class="actions">
        <details class="more">
          <summary>Data is damaged, and you cannot write it again</summary>
          <Confirm
            label="Continue without the damaged data"
            says={`${store} continues without what is damaged. The keys stored there get their previous values, or none, and deleted keys may come back. This cannot be undone.`}
            run={() => compact(true).then(readAgain)}
          />
        </details>
      </div>
    </>
  );
}

function Numbers(stats: StoreStats) {
  const { isBad, says } = verdictOn(stats);
  return (
    <>
      <p class={isBad ? "bad" : undefined}>{says}</p>
      <Table
        title="Numbers of the store"
        rows={factsOf(stats)}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { name: "What", cell: ({ name }) => name },
          { name: "Value", isNumber: true, cell: ({ value }) => value },
          { name: "Meaning", cell: ({ means }) => means },
        ]}
      />
    </>
  );
}
