/**
 * @module
 * The sorted store's demo: writes 10,000 orders, and lets the user kill the Worker that holds them in memory, or
 * see what the Bloom filters save.
 */

import { canKillWorker } from "../../stack/faults.ts";
import { defineDemo, type Figure } from "../../view/demo-layout.tsx";
import { Frame, Label, Picture, WIDTH } from "../../view/drawing-parts.tsx";
import { formatSeconds, formatSize } from "../../view/format.ts";
import { Timeline } from "../../view/timeline.tsx";
import { filterScene } from "./filter-scene.tsx";
import { BATCH_SIZE, Orders, type StoreStats } from "./scenario.ts";

export const loadNotice =
  "It writes 10,000 keys of 1 KB to a new store in 100 requests, and reads them back.";
export const leavesWithoutAdmin = "its store, whose keys expire after ten minutes";

const TITLE = `Each tick is ${BATCH_SIZE} confirmed orders, a new table, or a compaction`;
/** The size at which a memtable is flushed to a table. */
const MEMTABLE_FLUSH_BYTES = 2 * 1_024 * 1_024;
/** Captions of the first two levels. 10,000 orders never reach a deeper one. */
const LEVEL_CAPTIONS = [
  "A full memtable becomes a sorted table",
  "Four tables are merged into one sorted run",
];

export const Demo = defineDemo(
  (context) => new Orders(context),
  (scenario, { faults, trace }) => {
    const isUnresponsive =
      scenario.wasKilled.value && scenario.silenceMs.value === null && scenario.isBusy;
    const isDown = isUnresponsive || (faults?.broken.value?.has("worker") ?? false);
    const kill = { run: () => scenario.killWhileWriting(), disabled: isDown };
    return {
      drawing: <Tables stats={scenario.stats.value} isDown={isDown} />,
      description: describeState(scenario, isDown),
      broken:
        !!scenario.lost.value && `${scenario.lost} confirmed orders did not come back as written.`,
      buttons: [
        LOCAL_STACK &&
          faults !== null &&
          canKillWorker.value && { label: "Kill the Worker while it writes", ...kill },
        { label: "Write 10,000 orders", run: () => scenario.write(), disabled: scenario.isBusy },
        { label: "Try the Bloom filters", run: () => scenario.lookUp(), disabled: isDown },
      ],
      figures: buildFigures(scenario),
      timeline: <Timeline title={TITLE} trace={trace} lanes={["orders", "new table", "merge"]} />,
      ...(scenario.lookups.value && filterScene(scenario.lookups.value)),
    };
  },
);

function describeState({ phase, wasKilled }: Orders, isDown: boolean): string {
  if (isDown) {
    return "**The Worker is killed, and its memory is gone.** It restarts and replays its write-ahead log …";
  }
  return {
    stopped: "The demo has stopped. Press a button to restart it.",
    writing: "A shop is writing 10,000 orders into the store …",
    checking: "All 10,000 orders are confirmed. Reading each one back …",
    checked: wasKilled.value
      ? "**All 10,000 confirmed orders are there,** although the Worker was killed while it wrote them."
      : `All 10,000 confirmed orders are there.${LOCAL_STACK && canKillWorker.value ? " Kill the Worker while it writes: none may be missing." : ""}`,
  }[phase.value];
}

function buildFigures(scenario: Orders): readonly Figure[] {
  const [lost, downtimeMs] = [scenario.lost.value, scenario.silenceMs.value];
  const [peakBytes, limitBytes] = [
    scenario.memoryBytesMax.value,
    scenario.stats.value?.ledgerLimitBytes,
  ];
  return [
    { label: "confirmed orders", value: scenario.acknowledged.value.toLocaleString("en") },
    lost === null
      ? { label: "lost", value: "–" }
      : { label: "lost (10,000 read back)", value: lost, tone: lost === 0 ? "good" : "bad" },
    {
      label: "until the Worker was back",
      value: downtimeMs === null ? "–" : formatSeconds(downtimeMs),
    },
    {
      label: limitBytes ? `peak memory (limit ${formatSize(limitBytes)})` : "peak memory",
      value: formatSize(peakBytes),
      tone: limitBytes && peakBytes > limitBytes ? "bad" : undefined,
    },
  ];
}

/** Draws where the orders are: in memory and in the log, then in sorted tables on disk. */
function Tables({ stats, isDown }: { readonly stats: StoreStats | null; isDown: boolean }) {
  const bytes = (stats?.memtableBytes ?? 0) + (stats?.immutableBytes ?? 0);
  const renderGauge = (x: number, name: string, fill: string | null) => (
    <g transform={`translate(${x} 24)`}>
      <Label at={[0, -8]} text={`${name}: ${fill ? formatSize(bytes) : "gone"}`} />
      <Frame box={[0, 0, 180, 60]} colour={fill && "var(--line)"} />
      {fill && (
        <rect
          class="moves"
          x={5}
          y={5}
          width={170 * Math.min(1, bytes / MEMTABLE_FLUSH_BYTES)}
          height={50}
          rx={5}
          style={{ fill }}
        />
      )}
    </g>
  );
  const level = (title: string, depth: number) => {
    const { tables = 0, bytes = 0 } = stats?.levels[depth] ?? {};
    const step = Math.min(61, (WIDTH - 8) / tables);
    const table = { y: 5, width: 0.9 * step, height: 28, style: { fill: `var(--c${depth + 2})` } };
    return (
      <g key={title} transform={`translate(2 ${122 + 76 * depth})`}>
        <Label at={[0, -8]} text={tables > 0 ? `${title}: ${formatSize(bytes)}` : title} />
        <Frame box={[0, 0, WIDTH - 4, 38]} />
        {Array.from({ length: tables }, (_, index) => (
          <rect key={index} x={5 + index * step} rx={5} {...table} />
        ))}
      </g>
    );
  };
  const tables = LEVEL_CAPTIONS.map((_, depth) => `${stats?.levels[depth]?.tables ?? 0} tables`);
  return (
    <Picture
      height={240}
      description={[`memory: ${isDown ? "gone" : formatSize(bytes)}`, ...tables]}
    >
      {renderGauge(2, "Memory", isDown ? null : "var(--c1)")}
      {renderGauge(WIDTH - 182, "Log on disk", "var(--c4)")}
      {LEVEL_CAPTIONS.map(level)}
    </Picture>
  );
}
