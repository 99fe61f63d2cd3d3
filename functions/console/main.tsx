/**
 * @module
 * The console: the page at `/`. It uses Preact with signals, is built by esbuild (`local/build/console/`) and is served as static
 * files. `viewer.tsx` is a second entry, with only the data views.
 *
 * | Folder | Contents |
 * |---|---|
 * | `app/` | Sign-in, home page, tour, and the page around a panel |
 * | `panels/<pattern>/` | One pattern's card, demo and data view: see `app/panels.ts` |
 * | `view/` | The components of panels |
 * | `demo-runtime/` | The throttled client, loops, claims and the request log |
 * | `docs/` | The API reference at `/docs` (Swagger UI) |
 * | `stack/` | Fault injection, which is left out of a deployment |
 */
import { render } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { PATTERNS } from "../../shared/patterns.ts";
import { key, signOut } from "./app/api-key.ts";
import { CommandNotice } from "./app/command-notice.tsx";
import { currentRoute, linkTo, requestedTenant } from "./app/hash-route.ts";
import { Home } from "./app/home.tsx";
import { watchActivity } from "./app/idle.ts";
import { PanelPage } from "./app/panel-page.tsx";
import { PauseNotice } from "./app/pause-notice.tsx";
import { ReadOnlyNotice } from "./app/read-only-notice.tsx";
import { SignIn } from "./app/sign-in.tsx";
import { StoreStatusBar, usePolling } from "./app/store-status-bar.tsx";
import { retryCleanup, throttledClient } from "./demo-runtime/demo-context.ts";
import { LabReport } from "./stack/lab-report-page.tsx";
import { keyScopes } from "./view/key-scopes.ts";

const LAB_REPORT_ROUTE = "lab-report";
const CLEANUP_INTERVAL_MS = 2_000;

function Console() {
  if (requestedTenant !== null) return <OtherTenant />;
  return key.value === null ? <SignIn /> : <Frame key={key.value} apiKey={key.value} />;
}

/** A link of the `console` command can name a tenant. This page must not show another tenant's data in its place. */
function OtherTenant() {
  return (
    <main class="sign-in">
      <h1>edge-kv-patterns</h1>
      <p class="problem" role="alert">
        This link names a tenant, but this console shows only the tenant of your API key.
      </p>
      <p>To open the tenant {requestedTenant}, run this command and press "Switch tenant":</p>
      <pre>npx edge-kv-patterns console --target {location.origin}</pre>
      <a href="/">Open the API key's tenant</a>
    </main>
  );
}

function Frame({ apiKey }: { readonly apiKey: string }) {
  const kv = useMemo(() => throttledClient(apiKey), [apiKey]);
  usePolling(CLEANUP_INTERVAL_MS, () => retryCleanup(apiKey));
  const [pageId, ...subPath] = currentRoute.value;
  const pattern = PATTERNS.find(({ id }) => id === pageId);
  return (
    <>
      <header>
        <a class="brand" href={linkTo()} aria-current={pageId === undefined ? "page" : undefined}>
          edge-kv-patterns
        </a>
        <StoreStatusBar apiKey={apiKey} />
        <nav aria-label="Console">
          {LOCAL_STACK && <a href={linkTo(LAB_REPORT_ROUTE)}>Lab report</a>}
          <a href="/docs">API</a>
          <button type="button" onClick={signOut}>
            Sign out
          </button>
        </nav>
      </header>
      <Main of={pageId ?? ""}>
        <ReadOnlyNotice />
        {keyScopes.value === undefined ? (
          <p class="soft">Loading …</p>
        ) : pattern !== undefined ? (
          <PanelPage key={pattern.id} pattern={pattern} at={subPath} kv={kv} apiKey={apiKey} />
        ) : LOCAL_STACK && pageId === LAB_REPORT_ROUTE ? (
          <LabReport endsTour={subPath[0] === "tour"} />
        ) : (
          <Home kv={kv} apiKey={apiKey} />
        )}
        <CommandNotice />
      </Main>
      <PauseNotice />
    </>
  );
}

function titleOf(pageId: string): string {
  if (LOCAL_STACK && pageId === LAB_REPORT_ROUTE) return "Lab report";
  return PATTERNS.find(({ id }) => id === pageId)?.title ?? "Patterns";
}

interface MainProps {
  readonly of: string;
  readonly children: preact.ComponentChildren;
}

/** Takes the focus after navigation, so that a screen reader starts at the new content. */
function Main({ of, children }: MainProps) {
  const main = useRef<HTMLElement>(null);
  const previousRoute = useRef(of);
  useEffect(() => {
    if (previousRoute.current !== of) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
    }
    previousRoute.current = of;
    document.title = `${titleOf(of)} – edge-kv-patterns`;
  }, [of]);
  return (
    <main ref={main} tabIndex={-1}>
      {children}
    </main>
  );
}

// Reload a page that is restored from the back/forward cache, because its panel has been closed and has deleted its
// data.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) location.reload();
});

watchActivity();
const page = document.querySelector("#page");
if (page !== null) render(<Console />, page);
