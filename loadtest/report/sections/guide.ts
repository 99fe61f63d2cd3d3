/** @module The run's conclusions, and the cautions for production. */
import { statements } from "../../recommendations/conclusion-texts.ts";
import type { Guide } from "../../recommendations/guide.ts";
import { element, join, type Markup } from "../markup.ts";
import { pairsDetails } from "./pairs.ts";
import { details, list, section } from "./table.ts";

const CAUTIONS = [
  "A lease can expire while its holder is paused. Send the fencing token with every write, and have the resource reject lower ones.",
  "A lock does not make work happen exactly once. Record that the work is done, and check that first.",
  "If the resource can reject a stale write itself (If-Match), it needs no lock.",
  "A lock space is one Durable Object, and so is a bloom-sstable store. For thousands of requests per second, use several.",
  "Keep money and stock in a bloom-sstable batch or a Postgres transaction. coordinator-ring and quorum-consistency change one key at a time.",
  "Run the Worker near its databases, because every round trip adds their distance.",
  "Set every Redis to noeviction. Otherwise a full database evicts sessions, scores and messages.",
  "Upstash acknowledges a write before its replicas have it. Data that must never be lost belongs in bloom-sstable or Postgres. In a failover, even coordinator-ring and quorum-consistency can lose an update that had reached only two of their databases.",
  "Set up the alert described in docs/on-call.md.",
];

export function guideSections(guide: Guide): (Markup | null)[] {
  const watch = guide.watch.map(({ metric, alarm }) => [element("code", {}, metric), ` ${alarm}`]);
  const shown = statements(guide.conclusions).map(({ label, text }) =>
    join([element("b", {}, `${label}:`), ` ${text}`]),
  );
  return [
    shown.length === 0
      ? null
      : section("conclusions", "What this run shows", list(shown), pairsDetails(guide)),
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
