/** @module The page of the `console` command: the data views of the patterns that a Worker serves, without any demo. */
import { render } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import type { Client, Problem } from "../../shared/client/index.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { CONSOLE_API_PATH, CONSOLE_TARGET_PATH, type ConsoleTarget } from "../../shared/tooling.ts";
import { key } from "./app/api-key.ts";
import { createExactClient } from "./app/exact-client.ts";
import { currentRoute, linkTo } from "./app/hash-route.ts";
import { loadData, useModule } from "./app/panels.ts";
import { Loaded, type LoadResult, pendingLoads, refresh } from "./view/data/data-loader.tsx";
import { ViewedTarget } from "./view/data/viewed-target.ts";

/** The sections in navigation order, named after what an app stores in each pattern. */
const SECTIONS: Readonly<Record<PatternId, string>> = {
  "line-streams": "Queues",
  "session-store": "Sessions",
  "rate-limiting": "Rate limits",
  "bloom-sstable": "Stores",
  leaderboard: "Leaderboards",
  "distributed-lock": "Locks",
  "cache-aside": "Cache",
  "coordinator-ring": "Ring",
  "quorum-consistency": "Quorum",
  "sharding-replica": "Shards",
};

/** @param token the token from the link, which the command's server replaces with the API key */
function Viewer({ token }: { readonly token: string }) {
  const kv = useMemo(
    () => createExactClient({ url: location.origin + CONSOLE_API_PATH, key: token || "none" }),
    [token],
  );
  return (
    <div class="viewer">
      <header>
        <a class="brand" href={linkTo()}>
          edge-kv-patterns
        </a>
        <RefreshButton />
      </header>
      <main>
        <Loaded key={token} load={() => loadTarget(token)}>
          {(target) => <Sections kv={kv} target={target} />}
        </Loaded>
      </main>
    </div>
  );
}

/** With a store down, a refresh retries for several seconds while the page still shows the old data. */
function RefreshButton() {
  return (
    <>
      <small class="soft pending">{pendingLoads.value > 0 && "Loading …"}</small>
      <button type="button" class="action refresh" onClick={refresh}>
        Refresh
      </button>
    </>
  );
}

async function loadTarget(token: string): Promise<LoadResult<ConsoleTarget>> {
  try {
    const headers = { Authorization: `Bearer ${token}` };
    const response = await fetch(CONSOLE_TARGET_PATH, { headers });
    return response.ok ? { data: await response.json() } : { error: await response.json() };
  } catch {
    const detail = "The console is not responding. Is its command still running?";
    const error: Problem = { code: "no_answer", status: 0, retryable: true, detail };
    return { error };
  }
}

function Sections({ kv, target }: { readonly kv: Client; readonly target: ConsoleTarget }) {
  const { url, patterns, mount } = target;
  const order = Object.keys(SECTIONS);
  const servedPatterns = patterns.toSorted((a, b) => order.indexOf(a) - order.indexOf(b));
  const activePattern = servedPatterns.find((id) => id === currentRoute.value[0]);
  const { host } = new URL(url);
  useEffect(() => {
    if (activePattern !== undefined) document.title = `${SECTIONS[activePattern]} – ${host}`;
    else if (servedPatterns[0] !== undefined) location.replace(linkTo(servedPatterns[0], "data"));
  }, [activePattern, currentRoute.value]);
  return (
    <ViewedTarget.Provider value={target}>
      <h1>{host}</h1>
      {mount !== null && (
        <p class="soft">
          Instance <b>{mount.instance}</b>, tenant <b>{mount.tenant}</b>
          {mount.scopes.every((scope) => scope.endsWith("read")) && ", read-only API key"}
        </p>
      )}
      <nav class="tabs" aria-label="Patterns">
        {servedPatterns.map((id) => (
          <a
            key={id}
            href={linkTo(id, "data")}
            aria-current={id === activePattern ? "page" : undefined}
          >
            {SECTIONS[id]}
          </a>
        ))}
      </nav>
      {activePattern !== undefined && <Section key={activePattern} id={activePattern} kv={kv} />}
    </ViewedTarget.Provider>
  );
}

function Section({ id, kv }: { readonly id: PatternId; readonly kv: Client }) {
  const module = useModule(loadData, id);
  return module && <module.Data kv={kv} at={currentRoute.value.slice(2)} />;
}

const Page = () => <Viewer token={key.value ?? ""} />;

const page = document.querySelector("#page");
if (page !== null) render(<Page />, page);
