/**
 * @module
 * The home page: the ten patterns with their guarantees and traffic, and on the local stack the opening demo.
 */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import type { Client } from "../../../shared/client/index.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { rejectedKey } from "../stack/faults.ts";
import { isAllowed } from "../view/key-scopes.ts";
import { linkTo } from "./hash-route.ts";
import { DemoHost } from "./panel-page.tsx";
import { loadCard, useModule } from "./panels.ts";
import { type Reading, readMetrics, type Traffic, trafficBetween } from "./request-rates.ts";
import { downStores, usePolling } from "./store-status-bar.tsx";
import { OpeningDemo } from "./tour.tsx";

const METRICS_POLL_INTERVAL_MS = 5_000;

export function Home({ kv, apiKey }: { readonly kv: Client; readonly apiKey: string }) {
  const { traffic, refusal: rejection } = useTraffic(kv);
  const hasTour =
    LOCAL_STACK && rejectedKey.value !== apiKey && isAllowed("write", "coordinator-ring");
  return (
    <>
      {/* Local stack only: a deployment has no database that may be killed, and pays for each write. */}
      {LOCAL_STACK && hasTour && (
        <section class="first-act">
          <h1>Try to lose a write.</h1>
          <p class="lead">
            This page writes to real Redis servers on your machine and verifies every write.
          </p>
          <DemoHost apiKey={apiKey}>{({ context }) => <OpeningDemo context={context} />}</DemoHost>
        </section>
      )}
      {hasTour ? <h2 class="title">Ten key-value patterns</h2> : <h1>Ten key-value patterns</h1>}
      <p class="lead">
        {hasTour
          ? "The ring above is the first stop on a five-minute tour. You can also open any pattern directly."
          : "Each with its guarantee, traffic and data. Nothing is written until you request it."}
      </p>
      {rejection !== null && <p class="soft">Traffic is not shown. {rejection}</p>}
      <Cards
        below={(id) =>
          rejection === null && (
            <small>{traffic === null ? "…" : <TrafficLine traffic={traffic.get(id)} />}</small>
          )
        }
      />
    </>
  );
}

/** The pattern cards. Without `below`, the cards are not links, which suits visitors without a key. */
export function Cards({ below }: { readonly below?: (id: PatternId) => ComponentChildren }) {
  return (
    <ul class="cards">
      {PATTERNS.map(({ id, title, promise }) => (
        <li key={id}>
          <a {...(below && { href: linkTo(id) })}>
            <Picture id={id} />
            <h2>{title}</h2>
            <p>{promise}.</p>
            {below?.(id)}
          </a>
        </li>
      ))}
    </ul>
  );
}

function Picture({ id }: { readonly id: PatternId }) {
  const module = useModule(loadCard, id);
  return <div class="picture">{module !== null && <module.Card down={downStores.value} />}</div>;
}

function TrafficLine({ traffic }: { readonly traffic: Traffic | undefined }) {
  if (traffic === undefined || traffic.perSecond <= 0) return "no requests";
  const { perSecond, errorsPerSecond, p95Ms } = traffic;
  return (
    <>
      {perSecond < 1 ? "under 1" : Math.round(perSecond)} requests/s
      {p95Ms !== null &&
        (p95Ms < Number.POSITIVE_INFINITY ? `, p95 under ${p95Ms} ms` : ", some very slow")}
      {errorsPerSecond > 0 && <b class="bad">, errors</b>}
    </>
  );
}

/**
 * Polls the metrics. `traffic` is null until there are two readings. `rejection` explains why this API key may not read
 * them.
 */
function useTraffic(kv: Client) {
  const traffic = useSignal<ReadonlyMap<string, Traffic> | null>(null);
  const rejection = useSignal<string | null>(null);
  const last = useRef<{ readonly reading: Reading; readonly atMs: number } | null>(null);
  usePolling(METRICS_POLL_INTERVAL_MS, async () => {
    const { data, error } = await kv.request("GET /metrics");
    rejection.value = error?.code === "missing_scope" ? error.detail : null;
    if (data === undefined) return;
    const [before, reading, atMs] = [
      last.current,
      readMetrics(await data.text()),
      performance.now(),
    ];
    last.current = { reading, atMs };
    if (before === null) return;
    traffic.value = trafficBetween(before.reading, reading, (atMs - before.atMs) / 1000);
  });
  return { traffic: traffic.value, refusal: rejection.value };
}
