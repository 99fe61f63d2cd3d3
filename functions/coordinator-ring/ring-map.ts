/**
 * @module
 * The isolate's cached map of which nodes serve which partition. A stale map is harmless: the nodes reject a request
 * with an old epoch, and the request then fetches a new map from the coordinator. Otherwise the map is refreshed in the
 * background, so requests do not wait for it.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import {
  type Configuration,
  parseConfiguration,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import {
  DELETED_REPORT_MS,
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

export interface Report {
  readonly partition: number;
  readonly node: string;
  readonly news: RingReportKind;
  /** For `deleted`: the time until the key expires. Omitted if the key is already gone or expires soon. */
  readonly inMs?: number;
}

const MAP_TTL_MS = 5_000;
/** If the cached map is older than this, a request waits for a new map, because the leaders may have changed. */
const MAP_TTL_MS_MAX = 30_000;
/** Minimum interval between background refreshes. */
const RENEW_MS = 500;
/** Minimum interval between blocking refreshes after a node has failed. */
const REFRESH_MS = 50;
/** Minimum interval between reports of the same failure. */
const REPORT_MS = 200;
/** Minimum interval between reports that a node responds again. The map takes a while to show that the node is back. */
const RETURNED_MS = 5_000;
const REPORTS_MAX = 1_000;
/** A node that did not respond is avoided for this long, even if the coordinator considers it alive. */
const DOUBT_MS = 1_000;

/** An isolate's cached map, shared by its requests. */
export class RingMapCache {
  #texts: readonly string[] = [];
  #configurations: (Configuration | undefined)[] = [];
  #down: ReadonlySet<string> = new Set();
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  #isSuspect = false;
  /** The last call to the coordinator failed. */
  #isCoordinatorDown = false;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  readonly #reports = new Map<string, number>();
  /** Reports to send when the coordinator next responds. */
  readonly #postponed = new Map<string, Report>();
  /** When each node last failed to respond. */
  readonly #silentAtMs = new Map<string, number>();

  /** Returns a view of the map for one request. */
  mapFor(source: MapSource, clock: Clock): RingMap {
    return {
      configurationOf: async (partition, beyond) => {
        const known = this.#configurationOf(partition);
        if (known !== null && known.epoch > beyond && !this.#mustRefresh(clock())) {
          this.#renew(source, clock());
          return known;
        }
        const found = await this.#refreshed(source, clock, partition);
        if (found === null) throw ringError("NO_LEADER", "not_applied");
        if (found.epoch <= beyond) {
          this.#report(source, clock(), { partition, node: found.leader, news: "ahead" });
          throw ringError("STALE_EPOCH", "not_applied");
        }
        return found;
      },
      isDoubtful: (node) => {
        const silentAtMs = this.#silentAtMs.get(node);
        const isSilent = silentAtMs !== undefined && Math.abs(clock() - silentAtMs) < DOUBT_MS;
        return isSilent || this.#down.has(node);
      },
      reportFailure: (partition, node, failure) => {
        if (failure !== "absent") this.#silentAtMs.set(node, clock());
        const isKnown = failure !== "absent" && this.#down.has(node);
        const isFollower = this.#configurationOf(partition)?.leader !== node;
        this.#isSuspect ||= failure !== "behind" && !(isKnown && isFollower);
        const report = { partition, node, news: failure };
        if (!isKnown) this.#report(source, clock(), report);
        else if (failure === "behind") this.#postpone(report);
        // The node is down but is still the leader, because too few other nodes were available for an election. Report
        // it again, since one of those nodes may be back.
        else if (!isFollower) this.#report(source, clock(), report, RETURNED_MS);
      },
      reportResponse: (partition, node) => {
        if (!this.#down.has(node)) return;
        this.#report(source, clock(), { partition, node, news: "returned" }, RETURNED_MS);
      },
      reportDeleted: (partition, inMs = 0) => {
        const expiry = inMs < DELETED_REPORT_MS ? {} : { inMs: roundDownTtl(inMs) };
        const report = { partition, node: "", news: "deleted", ...expiry } as const;
        this.#report(source, clock(), report, DELETED_REPORT_MS);
      },
    };
  }

  #mustRefresh(nowMs: number): boolean {
    const ageMs = nowMs - this.#requestedAtMs;
    const isOld = ageMs < 0 || ageMs >= (this.#isSuspect ? REFRESH_MS : MAP_TTL_MS_MAX);
    return isOld && !this.#isCoordinatorDown;
  }

  #renew(source: MapSource, nowMs: number): void {
    const isYoung = !this.#isCoordinatorDown && nowMs - this.#requestedAtMs < MAP_TTL_MS;
    if (isYoung || Math.abs(nowMs - this.#renewedAtMs) < RENEW_MS) return;
    this.#renewedAtMs = nowMs;
    source.mapLater((map) => {
      this.#store(map, nowMs);
      this.#sendPostponed(source);
    });
  }

  async #refreshed(
    source: MapSource,
    clock: Clock,
    partition: number,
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
    }
    return this.#configurationOf(partition);
  }

  #store({ texts, down }: MapText, requestedAtMs: number): void {
    this.#isCoordinatorDown = false;
    if (texts.length === 0 || requestedAtMs < this.#requestedAtMs) return;
    this.#texts = texts;
    this.#configurations = [];
    this.#down = new Set(down);
    this.#requestedAtMs = requestedAtMs;
    this.#isSuspect = false;
  }

  #configurationOf(partition: number): Configuration | null {
    const text = this.#texts[partition];
    if (text === undefined) return null;
    const known = this.#configurations[partition] ?? parseConfiguration(text);
    this.#configurations[partition] = known;
    return known;
  }

  #report(source: MapSource, nowMs: number, report: Report, everyMs = REPORT_MS): void {
    const name = reportKey(report);
    const lastMs = this.#reports.get(name) ?? Number.NEGATIVE_INFINITY;
    if (Math.abs(nowMs - lastMs) < everyMs) {
      if (report.news === "behind") this.#postpone(report);
      return;
    }
    if (this.#reports.size >= REPORTS_MAX) this.#reports.clear();
    this.#reports.set(name, nowMs);
    source.report(report, () => this.#postpone(report));
  }

  #postpone(report: Report): void {
    if (this.#postponed.size < REPORTS_MAX) this.#postponed.set(reportKey(report), report);
  }

  #sendPostponed(source: MapSource): void {
    const reports = [...this.#postponed.values()];
    this.#postponed.clear();
    for (const report of reports) {
      // A node that is down is fully synchronized when it returns, so it needs no report.
      if (!this.#down.has(report.node)) source.report(report, () => this.#postpone(report));
    }
  }
}

function reportKey({ partition, node, news, inMs = 0 }: Report): string {
  return news === "returned" ? `${news} ${node}` : `${news} ${node} ${partition} ${inMs}`;
}

/**
 * Rounds `ms` down to `DELETED_REPORT_MS` times a power of two, so that one report covers all values with a similar
 * TTL.
 */
function roundDownTtl(ms: number): number {
  return DELETED_REPORT_MS * 2 ** Math.floor(Math.log2(ms / DELETED_REPORT_MS));
}
