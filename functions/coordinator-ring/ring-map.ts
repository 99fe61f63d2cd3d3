/**
 * @module
 * The isolate's cached map of which nodes serve which partition. A stale map is harmless: the nodes reject a request
 * with an old epoch, and the request then fetches a new map from the coordinator. Otherwise the map is refreshed in the
 * background, so requests do not wait for it.
 */
import { isObjectOverloaded, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import {
  type Configuration,
  parseConfiguration,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import {
  DELETION_REPORT_INTERVAL_MS,
  type ReportDetails,
  type RingMap,
  type RingReportKind,
  ringError,
} from "../../shared/protocols/coordinator-ring/protocol-context.ts";

export interface MapText {
  /** `publishedText` of each partition. Empty while there is no ring. */
  readonly texts: readonly string[];
  readonly down: readonly string[];
}

/** The cache's connection to the coordinator. */
export interface MapSource {
  map(): Promise<MapText>;
  /** Fetches the map in the background, and passes it to `onMap`. */
  mapLater(onMap: (map: MapText) => void): void;
  /** Sends a report in the background. Calls `onFailure` if the coordinator does not receive it. */
  report(report: Report, onFailure: () => void): void;
}

export interface Report extends ReportDetails {
  readonly partition: number;
  readonly node: string;
  readonly kind: RingReportKind;
}

const MAP_TTL_MS = 5_000;
/** If the cached map is older than this, a request waits for a new map, because the leaders may have changed. */
const MAP_TTL_MS_MAX = 30_000;
/** Minimum interval between background refreshes. */
const BACKGROUND_REFRESH_INTERVAL_MS = 500;
/** Minimum interval between blocking refreshes after a node has failed. */
const BLOCKING_REFRESH_INTERVAL_MS = 50;
/** Minimum interval between reports of the same failure. */
const REPORT_INTERVAL_MS = 200;
/** Minimum interval between reports that a node responds again. The map takes a while to show that the node is back. */
const RETURN_REPORT_INTERVAL_MS = 5_000;
const REPORTS_MAX = 1_000;
/** A node that did not respond is avoided for this long, even if the coordinator considers it alive. */
const AVOID_FAILED_NODE_MS = 1_000;

/** An isolate's cached map, shared by its requests. */
export class RingMapCache {
  #texts: readonly string[] = [];
  #configurations: (Configuration | undefined)[] = [];
  #downNodes: ReadonlySet<string> = new Set();
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  #mayBeStale = false;
  /** The last call to the coordinator failed. */
  #isCoordinatorDown = false;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  readonly #reportedAtMs = new Map<string, number>();
  /** Reports to send when the coordinator next responds. */
  readonly #postponedReports = new Map<string, Report>();
  /** When each node last failed to respond. */
  readonly #failedAtMs = new Map<string, number>();

  isDeclaredDown(node: string): boolean {
    return this.#downNodes.has(node);
  }

  /** Returns a view of the map for one request. */
  mapFor(source: MapSource, clock: Clock): RingMap {
    return {
      configurationOf: async (partition, staleEpoch) => {
        const cached = this.#configurationOf(partition);
        if (cached !== null && cached.epoch > staleEpoch && !this.#mustRefresh(clock())) {
          this.#refreshInBackground(source, clock());
          return cached;
        }
        const refreshed = await this.#refreshAndGet(source, clock, { partition, staleEpoch });
        if (refreshed === null) throw ringError("NO_LEADER", "not_applied");
        if (refreshed.epoch <= staleEpoch) {
          this.#report(source, clock(), { partition, node: refreshed.leader, kind: "ahead" });
          throw ringError("STALE_EPOCH", "not_applied");
        }
        return refreshed;
      },
      isDoubtful: (node) => {
        const failedAtMs = this.#failedAtMs.get(node);
        const hasFailedRecently =
          failedAtMs !== undefined && Math.abs(clock() - failedAtMs) < AVOID_FAILED_NODE_MS;
        return hasFailedRecently || this.#downNodes.has(node);
      },
      reportFailure: (partition, node, failure) => {
        if (failure !== "absent") this.#failedAtMs.set(node, clock());
        const isKnownDown = failure !== "absent" && this.#downNodes.has(node);
        const isFollower = this.#configurationOf(partition)?.leader !== node;
        this.#mayBeStale ||= failure !== "behind" && !(isKnownDown && isFollower);
        const report = { partition, node, kind: failure };
        if (!isKnownDown) this.#report(source, clock(), report);
        else if (failure === "behind") this.#postpone(report);
        // The node is down but is still the leader, because too few other nodes were available for an election. Report
        // it again, since one of those nodes may be back.
        else if (!isFollower) this.#report(source, clock(), report, RETURN_REPORT_INTERVAL_MS);
      },
      reportResponse: (partition, node) => {
        if (!this.#downNodes.has(node)) return;
        this.#report(
          source,
          clock(),
          { partition, node, kind: "returned" },
          RETURN_REPORT_INTERVAL_MS,
        );
      },
      reportRollback: (partition, { leader, epoch }) => {
        // Until the next epoch, the followers can serve the reads.
        this.#failedAtMs.set(leader, clock());
        this.#mayBeStale = true;
        this.#report(source, clock(), { partition, node: leader, kind: "rollback", epoch });
      },
      reportDeleted: (partition, inMs = 0) => {
        const expiry = inMs < DELETION_REPORT_INTERVAL_MS ? {} : { inMs: roundDownTtl(inMs) };
        const report = { partition, node: "", kind: "deleted", ...expiry } as const;
        this.#report(source, clock(), report, DELETION_REPORT_INTERVAL_MS);
      },
    };
  }

  #mustRefresh(nowMs: number): boolean {
    const ageMs = nowMs - this.#requestedAtMs;
    const isOld =
      ageMs < 0 || ageMs >= (this.#mayBeStale ? BLOCKING_REFRESH_INTERVAL_MS : MAP_TTL_MS_MAX);
    return isOld && !this.#isCoordinatorDown;
  }

  #refreshInBackground(source: MapSource, nowMs: number): void {
    const isFresh = !this.#isCoordinatorDown && nowMs - this.#requestedAtMs < MAP_TTL_MS;
    if (isFresh || Math.abs(nowMs - this.#renewedAtMs) < BACKGROUND_REFRESH_INTERVAL_MS) return;
    this.#renewedAtMs = nowMs;
    source.mapLater((map) => {
      this.#store(map, nowMs);
      this.#sendPostponed(source);
    });
  }

  async #refreshAndGet(
    source: MapSource,
    clock: Clock,
    { partition, staleEpoch }: { readonly partition: number; readonly staleEpoch: number },
  ): Promise<Configuration | null> {
    const requestedAtMs = clock();
    try {
      this.#store(await source.map(), requestedAtMs);
      this.#sendPostponed(source);
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      // Without a map, the request has sent nothing to any node, so it cannot have been applied.
      if (this.#texts.length === 0) throw error.withOutcome("not_applied");
      this.#isCoordinatorDown = true;
      // With an outdated map, each retry of the request would call the coordinator again.
      const isOutdated = (this.#configurationOf(partition)?.epoch ?? 0) <= staleEpoch;
      if (isOutdated && isObjectOverloaded(error)) throw error.withOutcome("not_applied");
    }
    return this.#configurationOf(partition);
  }

  #store({ texts, down }: MapText, requestedAtMs: number): void {
    this.#isCoordinatorDown = false;
    if (texts.length === 0 || requestedAtMs < this.#requestedAtMs) return;
    this.#texts = texts;
    this.#configurations = [];
    this.#downNodes = new Set(down);
    this.#requestedAtMs = requestedAtMs;
    this.#mayBeStale = false;
  }

  #configurationOf(partition: number): Configuration | null {
    const text = this.#texts[partition];
    if (text === undefined) return null;
    const cached = this.#configurations[partition] ?? parseConfiguration(text);
    this.#configurations[partition] = cached;
    return cached;
  }

  #report(source: MapSource, nowMs: number, report: Report, intervalMs = REPORT_INTERVAL_MS): void {
    const name = reportKey(report);
    const lastMs = this.#reportedAtMs.get(name) ?? Number.NEGATIVE_INFINITY;
    if (Math.abs(nowMs - lastMs) < intervalMs) {
      if (report.kind === "behind") this.#postpone(report);
      return;
    }
    if (this.#reportedAtMs.size >= REPORTS_MAX) this.#reportedAtMs.clear();
    this.#reportedAtMs.set(name, nowMs);
    source.report(report, () => this.#postpone(report));
  }

  #postpone(report: Report): void {
    if (this.#postponedReports.size < REPORTS_MAX)
      this.#postponedReports.set(reportKey(report), report);
  }

  #sendPostponed(source: MapSource): void {
    const reports = [...this.#postponedReports.values()];
    this.#postponedReports.clear();
    for (const report of reports) {
      // A node that is down is fully synchronized when it returns, so it needs no report.
      if (!this.#downNodes.has(report.node)) source.report(report, () => this.#postpone(report));
    }
  }
}

function reportKey({ partition, node, kind, inMs = 0 }: Report): string {
  return kind === "returned" ? `${kind} ${node}` : `${kind} ${node} ${partition} ${inMs}`;
}

/**
 * Rounds `ms` down to `DELETION_REPORT_INTERVAL_MS` times a power of two, so that one report covers all values with a similar
 * TTL.
 */
function roundDownTtl(ms: number): number {
  return DELETION_REPORT_INTERVAL_MS * 2 ** Math.floor(Math.log2(ms / DELETION_REPORT_INTERVAL_MS));
}
