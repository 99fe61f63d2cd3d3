/** @module The values that `kv.cached` has stored. */
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";

type Kv = Pick<DataProps, "kv">;

export function CachedValues({ kv }: Kv) {
  return (
    <Browser
      title="Cached values"
      about="The values that kv.cached has stored. Choose one to read or invalidate it."
      load={({ prefix: _, ...query }) => kv.request("GET /cache-aside/loaded", { query })}
      entries={({ ids }) => ids.toSorted().map((name) => ({ name }))}
      under="cached"
      isExpensive
      opensAnyName
    >
      {(id) => <CachedValue kv={kv} id={id} />}
    </Browser>
  );
}

function CachedValue({ kv, id }: Kv & { readonly id: string }) {
  const input = { path: { id }, query: { peek: "true" } } as const;
  return (
    <Loaded load={() => kv.request("GET /cache-aside/loaded/{id}", input)}>
      {({ value, grant }) =>
        grant === null ? (
          <p>Nothing is cached under this id. It may have expired.</p>
        ) : (
          <>
            <figure class="value">
              <pre>{JSON.stringify(value, null, 2) ?? "undefined"}</pre>
            </figure>
            <Command
              label="Invalidate"
              run={() => kv.request("POST /cache-aside/invalidate", { body: { ids: [id] } })}
              done="The next read loads it again."
              closes
            />
          </>
        )
      }
    </Loaded>
  );
}
