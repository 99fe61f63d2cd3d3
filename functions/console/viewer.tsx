/** @module The page of the `console` command: the data views of the patterns that a Worker serves, without any demo. */
import { render } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import type { Client, Problem } from "../../shared/client/index.ts";
import { PLAIN_NAME, PLAIN_NAME_RULE } from "../../shared/kernel/name-rule.ts";
import type { PatternId } from "../../shared/patterns.ts";
import {
  CONSOLE_ALERTS_PATH,
  CONSOLE_API_PATH,
  CONSOLE_TARGET_PATH,
  type ConsoleAlert,
  type ConsoleTarget,
} from "../../shared/tooling.ts";
import { key } from "./app/api-key.ts";
import { CommandNotice } from "./app/command-notice.tsx";
import { createExactClient } from "./app/exact-client.ts";
import { FiringAlerts } from "./app/firing-alerts.tsx";
import { currentRoute, linkTo, requestedTenant } from "./app/hash-route.ts";
import { watchActivity } from "./app/idle.ts";
import { loadData, useModule } from "./app/panels.ts";
import { PauseNotice } from "./app/pause-notice.tsx";
import { ReadOnlyNotice } from "./app/read-only-notice.tsx";
import { TenantPicker } from "./app/tenant-picker.tsx";
import { Loaded, type LoadResult, pendingLoads, refresh } from "./view/data/data-loader.tsx";
import { Fold } from "./view/data/layout-parts.tsx";
import { ViewedTarget } from "./view/data/viewed-target.ts";
import { keyScopes } from "./view/key-scopes.ts";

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
  const loadTarget = async () => {
    const result = await getJson<ConsoleTarget>(CONSOLE_TARGET_PATH, { token });
    if (result.data !== undefined) keyScopes.value = result.data.scopes;
    return result;
  };
  return (
    <div class="viewer">
      <header>
        <a class="brand" href={linkTo()}>
          edge-kv-patterns
        </a>
        <RefreshButton />
      </header>
      <main>
        <Loaded key={token} skipsFollowUps load={loadTarget}>
          {(target) => <RequestedTenant token={token} target={target} />}
        </Loaded>
        <CommandNotice />
      </main>
      <PauseNotice />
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

/** Calls the command's own server. */
async function getJson<Data>(
  path: string,
  { token }: { readonly token: string },
): Promise<LoadResult<Data>> {
  try {
    const headers = { Authorization: `Bearer ${token}` };
    const response = await fetch(path, { headers });
    return response.ok ? { data: await response.json() } : { error: await response.json() };
  } catch {
    const detail = "The console is not responding. Is its command still running?";
    const error: Problem = { code: "no_answer", status: 0, retryable: true, detail };
    return { error };
  }
}

interface TargetProps {
  readonly token: string;
  readonly target: ConsoleTarget;
}

/** Shows the tenant in the page's address or an error, but never another tenant in its place. */
function RequestedTenant({ token, target }: TargetProps) {
  const tenant = requestedTenant ?? target.tenant;
  const isValid = tenant === null || PLAIN_NAME.test(tenant);
  if (tenant === target.tenant || (isValid && target.canSwitchTenants))
    return <Sections key={tenant} token={token} target={{ ...target, tenant }} />;
  return (
    <>
      <p class="problem" role="alert">
        {isValid
          ? `This console cannot switch to the tenant ${tenant}. Start it without --tenant, and with an API key that lists the scope "operator".`
          : `The tenant in this page's address ${PLAIN_NAME_RULE}`}
      </p>
      <a href="/">Open {target.tenant ?? "the API key's tenant"}</a>
    </>
  );
}

function Alerts({ token, target }: TargetProps) {
  // Without `monitoring()`, each refresh would send a request to the app's own routes.
  const isMonitored = useRef<boolean | null>(null);
  const load = async (): Promise<LoadResult<readonly ConsoleAlert[]>> => {
    if (isMonitored.current === false) return { data: [] };
    const { data, error } = await getJson<ConsoleAlert[] | null>(CONSOLE_ALERTS_PATH, { token });
    if (error === undefined) isMonitored.current ??= data !== null;
    if (data || isMonitored.current === false) return { data: data ?? [] };
    const detail = `The alerts could not be read. ${error?.detail ?? "/health/ready no longer returns the health report."}`;
    return { error: { code: "no_answer", status: 0, retryable: true, detail } };
  };
  return (
    <Loaded load={load} isQuiet>
      {(alerts) => <FiringAlerts alerts={alerts} target={target} />}
    </Loaded>
  );
}

function Sections({ token, target }: TargetProps) {
  const { url, patterns, mount, tenant } = target;
  const kv = useMemo(
    () =>
      createExactClient({
        url: location.origin + CONSOLE_API_PATH,
        key: token,
        ...(tenant !== null && { tenant }),
      }),
    [token, tenant],
  );
  const order = Object.keys(SECTIONS);
  const servedPatterns = patterns.toSorted((a, b) => order.indexOf(a) - order.indexOf(b));
  const activePattern = servedPatterns.find((id) => id === currentRoute.value[0]);
  const { host } = new URL(url);
  useEffect(() => {
    if (activePattern !== undefined)
      document.title = [requestedTenant, SECTIONS[activePattern], host].filter(Boolean).join(" – ");
    else if (servedPatterns[0] !== undefined) location.replace(linkTo(servedPatterns[0], "data"));
  }, [activePattern, currentRoute.value]);
  return (
    <ViewedTarget.Provider value={target}>
      <h1>{host}</h1>
      {tenant !== null && (
        <p class="soft">
          {mount === null ? (
            "Tenant"
          ) : (
            <>
              Instance <b>{mount.instance}</b>, tenant
            </>
          )}{" "}
          <b>{tenant}</b>
        </p>
      )}
      <ReadOnlyNotice />
      {target.canSwitchTenants && (
        <Fold title="Switch tenant">
          <TenantPicker kv={kv} />
        </Fold>
      )}
      <Alerts token={token} target={target} />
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

watchActivity();
const page = document.querySelector("#page");
if (page !== null) render(<Page />, page);
