/**
 * @module
 * The isolate's cached map: which nodes serve which partition. A stale map does no harm, because the nodes reject
 * requests with an old epoch; then the request fetches a new map from the coordinator. Otherwise the map is refreshed
 * in the background and no request waits for it.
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
  type RingNews,
  ringError,
} from "../../shared/protocols/coordinator-ring/protocol-context.ts";

export interface MapText {
  /** `publishedText` of each partition. Empty while there is no ring. */
  readonly texts: readonly string[];
  readonly down: readonly string[];
}

/** How the map reaches the coordinator. */
export interface MapSource {
  map(): Promise<MapText>;
  /** Returns at once. `take` is called when the coordinator answers. */
  mapLater(take: (map: MapText) => void): void;
  /** Returns at once. `lost` is called if the coordinator does not take the report. */
  report(report: Report, lost: () => void): void;
}

export interface Report {
  readonly partition: number;
  readonly node: string;
  readonly news: RingNews;
  /** The record is of a key that will not exist after this time. Missing if it does not exist. */
  readonly inMs?: number;
}

const MAP_TTL_MS = 5_000;
/** A request waits for a new map when the cached one is older: the leaders may have changed. */
const MAP_TTL_MS_MAX = 30_000;
/** Between two renewals in the background. */
const RENEW_MS = 500;
/** Between two renewals for which a request waits, after a node failed. */
const REFRESH_MS = 50;
/** Between two reports of the same failure. */
const REPORT_MS = 200;
/** Between two reports that a node answers again: the map learns of it later. */
const RETURNED_MS = 5_000;
const REPORTS_MAX = 1_000;
/** A node that did not answer is avoided for this long, even if the coordinator says that it works. */
const DOUBT_MS = 1_000;

/** The map of an isolate, kept between requests. */
export class KnownRing {
  #texts: readonly string[] = [];
  #configurations: (Configuration | undefined)[] = [];
  #down: ReadonlySet<string> = new Set();
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #isDoubted = false;
  /** The coordinator did not answer last time. */
  #isAlone = false;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  readonly #reports = new Map<string, number>();
  /** Reports that are sent when the coordinator answers next. */
  readonly #later = new Map<string, Report>();
  /** When each node failed to answer last. */
  readonly #silentAtMs = new Map<string, number>();

  /** The map for one request. */
  mapFor(source: MapSource, clock: Clock): RingMap {
    return {
      configurationOf: async (partition, beyond) => {
        const known = this.#configurationOf(partition);
        if (known !== null && known.epoch > beyond && !this.#mustAsk(clock())) {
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
        this.#isDoubted ||= failure !== "behind" && !(isKnown && isFollower);
        const report = { partition, node, news: failure };
        if (!isKnown) this.#report(source, clock(), report);
        else if (failure === "behind") this.#postpone(report);
        // It still leads, because too few others worked. One of them may have returned.
        else if (!isFollower) this.#report(source, clock(), report, RETURNED_MS);
      },
      reportAnswer: (partition, node) => {
        if (!this.#down.has(node)) return;
        this.#report(source, clock(), { partition, node, news: "returned" }, RETURNED_MS);
      },
      reportDeleted: (partition, inMs = 0) => {
        const later = inMs < DELETED_REPORT_MS ? {} : { inMs: roughly(inMs) };
        const report = { partition, node: "", news: "deleted", ...later } as const;
        this.#report(source, clock(), report, DELETED_REPORT_MS);
      },
    };
  }

  #mustAsk(nowMs: number): boolean {
    const ageMs = nowMs - this.#askedAtMs;
    const isOld = ageMs < 0 || ageMs >= (this.#isDoubted ? REFRESH_MS : MAP_TTL_MS_MAX);
    return isOld && !this.#isAlone;
  }

  #renew(source: MapSource, nowMs: number): void {
    const isYoung = !this.#isAlone && nowMs - this.#askedAtMs < MAP_TTL_MS;
    if (isYoung || Math.abs(nowMs - this.#renewedAtMs) < RENEW_MS) return;
    this.#renewedAtMs = nowMs;
    source.mapLater((map) => {
      this.#take(map, nowMs);
      this.#sendPostponed(source);
    });
  }

  async #refreshed(
    source: MapSource,
    clock: Clock,
    partition: number,
  ): Promise<Configuration | null> {
    const askedAtMs = clock();
    try {
      this.#take(await source.map(), askedAtMs);
      this.#sendPostponed(source);
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      // The request needs a map before it sends anything to a node.
      if (this.#texts.length === 0) throw error.withOutcome("not_applied");
      this.#isAlone = true;
    }
    return this.#configurationOf(partition);
  }

  #take({ texts, down }: MapText, askedAtMs: number): void {
    this.#isAlone = false;
    if (texts.length === 0 || askedAtMs < this.#askedAtMs) return;
    this.#texts = texts;
    this.#configurations = [];
    this.#down = new Set(down);
    this.#askedAtMs = askedAtMs;
    this.#isDoubted = false;
  }

  #configurationOf(partition: number): Configuration | null {
    const text = this.#texts[partition];
    if (text === undefined) return null;
    const known = this.#configurations[partition] ?? parseConfiguration(text);
    this.#configurations[partition] = known;
    return known;
  }

  #report(source: MapSource, nowMs: number, report: Report, everyMs = REPORT_MS): void {
    const name = nameOf(report);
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
    if (this.#later.size < REPORTS_MAX) this.#later.set(nameOf(report), report);
  }

  #sendPostponed(source: MapSource): void {
    const reports = [...this.#later.values()];
    this.#later.clear();
    for (const report of reports) {
      // A node that is down gets all data when it returns.
      if (!this.#down.has(report.node)) source.report(report, () => this.#postpone(report));
    }
  }
}

function nameOf({ partition, node, news, inMs = 0 }: Report): string {
  return news === "returned" ? `${news} ${node}` : `${news} ${node} ${partition} ${inMs}`;
}

/** At most `ms`, and more than half of it. One report counts for all values that live about as long. */
function roughly(ms: number): number {
  return DELETED_REPORT_MS * 2 ** Math.floor(Math.log2(ms / DELETED_REPORT_MS));
}
