/** @module The page of one pattern: its demonstration, and its data for operators. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import type { Client } from "../../../shared/client/index.ts";
import type { Pattern, PatternId } from "../../../shared/patterns.ts";
import { type DemoHandle, openDemo } from "../demo-runtime/demo-context.ts";
import { isAllowed } from "../view/key-scopes.ts";
import { Requests } from "../view/request-log.tsx";
import { linkTo } from "./hash-route.ts";
import { type DataProps, loadData, loadDemo, useModule } from "./panels.ts";
import { TourBar } from "./tour.tsx";

export interface PanelPageProps {
  readonly pattern: Pattern & { readonly id: PatternId };
  /** The route segments after the pattern's id. */
  readonly at: readonly string[];
  readonly kv: Client;
  readonly apiKey: string;
}

export function PanelPage({ pattern: { id, title, promise }, at, kv, apiKey }: PanelPageProps) {
  const [view = LOCAL_STACK && isAllowed("write", id) ? "demo" : "data", ...rest] = at;
  const tab = (name: string, label: string) => (
    <a href={linkTo(id, name)} aria-current={view === name ? "page" : undefined}>
      {label}
    </a>
  );
  return (
    <>
      <h1>{title}</h1>
      <p class="lead">{promise}.</p>
      <nav class="tabs" aria-label={title}>
        {tab("demo", "Demo")}
        {tab("data", "Data")}
        <a href={`/console/lessons/${id}`}>How it works</a>
      </nav>
      {view === "data" ? (
        <StoredData id={id} kv={kv} at={rest} />
      ) : (
        <Demonstration id={id} apiKey={apiKey} />
      )}
    </>
  );
}

function StoredData({ id, ...props }: DataProps & { readonly id: PatternId }) {
  const module = useModule(loadData, id);
  return module && <module.Data {...props} />;
}

function Demonstration({ id, apiKey }: { readonly id: PatternId; readonly apiKey: string }) {
  const module = useModule(loadDemo, id);
  const isRequested = useSignal(false);
  if (module === null) return null;
  const patterns = [id, module.alsoUses ?? id];
  if (!patterns.every((one) => isAllowed("read", one) && isAllowed("write", one))) {
    return <p>The demo stores data, so it needs an API key with the scopes read and write.</p>;
  }
  const leftover = isAllowed("admin", id) ? undefined : module.leavesWithoutAdmin;
  // On a deployment, the demo starts only on request, so that opening a page never writes data.
  if (!isRequested.value && (!LOCAL_STACK || leftover !== undefined)) {
    return (
      <div class="ask">
        <p>The demo runs against this deployment. {module.loadNotice}</p>
        {leftover !== undefined && (
          <p>This API key lacks the scope admin, so the demo cannot delete {leftover}.</p>
        )}
        <button type="button" class="action main" onClick={() => (isRequested.value = true)}>
          Start the demo
        </button>
      </div>
    );
  }
  return (
    <DemoHost apiKey={apiKey}>
      {({ context, sent }) => (
        <>
          <module.Demo context={context} />
          <Requests sent={sent} />
          {LOCAL_STACK && <TourBar at={id} />}
        </>
      )}
    </DemoHost>
  );
}

interface DemoHostProps {
  readonly apiKey: string;
  readonly children: (demo: DemoHandle) => ComponentChildren;
}

/** Creates a demo context, and closes it when the component unmounts or the user leaves the page. */
export function DemoHost({ apiKey, children }: DemoHostProps) {
  const demo = useMemo(() => openDemo(apiKey), [apiKey]);
  useLayoutEffect(() => {
    addEventListener("pagehide", demo.close);
    return () => {
      removeEventListener("pagehide", demo.close);
      demo.close();
    };
  }, [demo]);
  return (
    <>
      {demo.trouble.value !== null && (
        <p class="problem" role="alert">
          {demo.trouble.value}
        </p>
      )}
      {children(demo)}
    </>
  );
}
