/** @module The selection guide below the first screen. */
import type { PatternId } from "../../../shared/patterns.ts";
import { figureNames, formatFigures } from "../../recommendations/advice.ts";
import { statements } from "../../recommendations/conclusion-texts.ts";
import type { Guide } from "../../recommendations/guide.ts";
import { DATABASE_REQUIREMENT, LEADER_WAIT_TEXT } from "../../recommendations/use-cases.ts";
import { type Child, element, join, type Markup } from "../markup.ts";
import { pairsDetails } from "./pairs.ts";
import { details, list, numericColumn, paragraph, patternLinks, section, table } from "./table.ts";

const LINEARIZABLE_TEXT = "every read returns the last write";

/** The guarantees of the general-purpose key-value patterns. The outage scenario replaces them with measurements. */
const STORES: readonly [PatternId, promise: string, whenANodeFails: string][] = [
  ["quorum-consistency", LINEARIZABLE_TEXT, "nothing is lost; calls continue on the other two"],
  [
    "coordinator-ring",
    LINEARIZABLE_TEXT,
    `nothing is lost; writes wait ${LEADER_WAIT_TEXT} for a new leader`,
  ],
  [
    "sharding-replica",
    "the primary returns the last write; replicas lag",
    "the last writes can be lost; writes fail until you promote a replica",
  ],
  [
    "bloom-sstable",
    LINEARIZABLE_TEXT,
    "nothing is lost; calls wait until the object has restarted",
  ],
];

/** `survivor` stands for the pattern that the run recommends for keys that must survive the loss of a database. */
type PatternRoles = Readonly<Partial<Record<PatternId | "survivor", string>>>;

const APPLICATION_TYPES: readonly [title: string, PatternRoles, note: string][] = [
  [
    "Web application",
    { "session-store": "logins", "cache-aside": "most reads", "rate-limiting": "sign-in" },
    "Postgres holds the data. Add the cache when an index is no longer enough.",
  ],
  [
    "API gateway",
    { "rate-limiting": "per-customer limits", "cache-aside": "routes and customers' API keys" },
    "Each adds a round trip to every request, unless maxStaleMs serves the cached value from memory. Use Cloudflare's firewall rules to stop floods before they reach the Worker.",
  ],
  [
    "Games",
    { leaderboard: "ranks", "session-store": "players", "line-streams": "match results" },
    "A score that a client resends counts once. A match in progress belongs in a Durable Object.",
  ],
  [
    "Finance",
    { "distributed-lock": "one settlement job at a time", "line-streams": "payment notifications" },
    "Balances and ledger entries belong in Postgres, where one transaction changes both accounts.",
  ],
  [
    "Distributed database",
    { "sharding-replica": "partitioning", survivor: "consensus", "bloom-sstable": "storage" },
    "These patterns illustrate its three layers. If you need such a database, use an existing one.",
  ],
];

const CAUTIONS = [
  "A lease can expire while its holder is paused. Send the fencing token with every write, and have the resource reject lower ones.",
  "A lock does not make work happen exactly once. Record that the work is done, and check that first.",
  "If the resource can reject a stale write itself (If-Match), it needs no lock.",
  "A lock space is one Durable Object, and so is a bloom-sstable store. For thousands of requests per second, use several.",
  "Set every Redis to noeviction. Otherwise a full database evicts sessions, scores and messages.",
  "Upstash acknowledges a write before its replicas have it. Data that must never be lost belongs in Postgres. In a failover, coordinator-ring and quorum-consistency keep only the writes that another of their databases has.",
  "Set up the alert described in docs/on-call.md.",
];

export function guideSections(guide: Guide): (Markup | null)[] {
  const { patterns } = guide.results;
  const survivor = guide.jobs.find(({ id }) => id === "survival")?.take ?? "quorum-consistency";
  const failureBadge = (id: string): Child =>
    guide.avoid.some(({ pattern, isFailed }) => pattern === id && isFailed)
      ? element("small", { class: "bad" }, "failed in this run")
      : null;
  const stores = STORES.flatMap(([id, ...facts]) =>
    patterns
      .filter(({ pattern }) => pattern.id === id)
      .map((result) => [
        join([patternLinks(id), failureBadge(id)]),
        ...facts,
        ...formatFigures(result, guide.conclusions),
      ]),
  );
  const needs = guide.needs.map(({ title, advice, measure, isMeasured, best }) => [
    title,
    advice,
    best.length === 0
      ? isMeasured
        ? "no clear winner"
        : "not measured"
      : join([
          best.length > 1 ? element("small", {}, "Tied:") : null,
          lines(best.map(({ pattern, number }) => [pattern, `: ${measure} ${number}`])),
        ]),
  ]);
  const uses = APPLICATION_TYPES.map(([title, parts, note]) => [
    title,
    lines(
      Object.entries(parts).map(([part, role]) => {
        const id = part === "survivor" ? survivor : part;
        return [id, `: ${role}`, failureBadge(id)];
      }),
    ),
    note,
  ]);
  const watch = guide.watch.map(({ metric, alarm }) => [element("code", {}, metric), ` ${alarm}`]);
  const shown = statements(guide.conclusions).map(({ label, text }) =>
    join([element("b", {}, `${label}:`), ` ${text}`]),
  );
  return [
    shown.length === 0
      ? null
      : section("conclusions", "What this run shows", list(shown), pairsDetails(guide)),
    stores.length === 0 || guide.results.scenarios.outage.length > 0
      ? null
      : section(
          "alternatives",
          "General-purpose key-value patterns",
          paragraph(
            `coordinator-ring and quorum-consistency survive the loss of a database only with ${DATABASE_REQUIREMENT}.`,
          ),
          table(
            null,
            [
              "Pattern",
              "Guarantee",
              "When a node fails",
              ...figureNames(patterns, guide.conclusions).map(numericColumn),
            ],
            stores,
          ),
        ),
    section(
      "needs",
      "What matters most to you?",
      paragraph("These patterns do different jobs. Start from the job that you need done."),
      table(null, ["Need", "Advice", "In this run"], needs),
    ),
    section("uses", "What are you building?", table(null, ["Use case", "Patterns", "Note"], uses)),
    section(
      "production",
      "Before you go to production",
      list(CAUTIONS),
      watch.length === 0
        ? null
        : details("Alert thresholds from this run", list(watch.map((parts) => join(parts)))),
    ),
  ];
}

/** Renders one line per row. The first element of a row is a pattern ID, shown in bold. */
const lines = (rows: readonly (readonly Child[])[]): Markup =>
  join(rows.map(([id = "", ...rest]) => element("div", {}, element("b", {}, id), ...rest)));
