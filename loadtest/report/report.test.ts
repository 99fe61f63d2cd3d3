import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import sharp from "sharp";
import { afterAll, describe, it } from "vitest";
import { RESULTS_DIR, ROOT } from "../../local/command-support/install-location.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { JOBS } from "../recommendations/use-cases.ts";
import { readRun, writeRun } from "../run-file/store.ts";
import { limitText } from "../statistics/format.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { element, escapeHtml } from "./markup.ts";
import { buildReport } from "./page.ts";
import { withPlainColors } from "./styles.ts";
import { writeReport } from "./write-report.ts";

const folder = mkdtempSync(join(tmpdir(), "kv-report-"));
afterAll(() => rmSync(folder, { recursive: true }));

const small = syntheticRun({ patterns: ["leaderboard", "cache-aside"], plannedMs: 200 });
const earlier = syntheticRun({
  patterns: ["leaderboard", "cache-aside"],
  plannedMs: 200,
  slower: { leaderboard: 0.5 },
  seed: 2,
});
const full = syntheticRun({ tiers: ["light", "medium", "heavy"] });

const files = (path: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(path, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => [entry.name, readFileSync(join(entry.parentPath, entry.name), "utf8")]),
  );

const extractFirstScreen = (html: string): string => html.slice(0, html.indexOf("</section>"));

const NO_NUMBER = /NaN|Infinity|undefined|null/;

describe("the report", () => {
  it("shows a pattern that the reference does not cover, without reference figures", ({
    expect,
  }) => {
    const run = JSON.parse(JSON.stringify(small).replaceAll('"cache-aside"', '"counter"'));
    const { html, svgs } = buildReport(run, null);
    expect(svgs.get("1-throughput.svg")).toContain("counter");
    expect(html).not.toMatch(NO_NUMBER);
    const beside = html.slice(html.indexOf("This run compared with the article's figures"));
    expect(beside.match(/>(leaderboard|counter)</g)).toEqual([">leaderboard<"]);
  });

  it("of the example is up to date (if not, run loadtest/report.ts on its run.json.gz)", ({
    expect,
  }) => {
    const example = join(RESULTS_DIR, "example");
    const { html, summaries, svgs } = buildReport(readRun(join(example, "run.json.gz")), null);
    const charts = [...svgs].map(([name, svg]) => [join("charts", name), svg]);
    const outdated = [["report.html", html], ...summaries, ...charts]
      .filter(([name = "", text]) => readFileSync(join(example, name), "utf8") !== text)
      .map(([name]) => name);
    expect(outdated).toEqual([]);
  });

  it("is byte-identical when regenerated from the run file", ({ expect }) => {
    const [first, second] = [join(folder, "first"), join(folder, "second")];
    writeRun(join(first, "run.json"), small);
    writeReport(first, small, earlier);
    writeRun(join(second, "run.json"), readRun(join(first, "run.json")));
    writeReport(second, readRun(join(second, "run.json")), readRun(join(first, "baseline.json")));
    expect(files(second)).toEqual(files(first));
  });

  it("removes its own outdated charts, and neither deletes nor overwrites other files", ({
    expect,
  }) => {
    const out = join(folder, "shared");
    const [own, stale] = [join(out, "charts/1-intro.svg"), join(out, "charts/99-old.svg")];
    mkdirSync(join(out, "charts"), { recursive: true });
    for (const path of [own, join(out, "summary.md")]) writeFileSync(path, "mine");
    expect(() => writeReport(out, small, null)).toThrow("would overwrite summary.md in");
    rmSync(join(out, "summary.md"));
    writeReport(out, small, null);
    writeFileSync(stale, readFileSync(join(out, "charts/4-cpu.svg")));
    linkSync(join(out, "report.html"), join(out, "old.html"));
    writeReport(out, earlier, null);
    expect([readFileSync(own, "utf8"), existsSync(stale)]).toEqual(["mine", false]);
    // The page is replaced rather than truncated, so an interrupted write cannot leave it empty.
    expect(statSync(join(out, "report.html")).nlink).toBe(1);
  });

  it("loads no external resources: no scripts, no imports, and no URLs except in links", ({
    expect,
  }) => {
    const { html, svgs } = buildReport(small, earlier);
    for (const text of [html.replaceAll(/<a [^>]*>/g, ""), ...svgs.values()]) {
      const addresses = text.match(/(?:https?:)?\/\/[^\s"'<)]+/g) ?? [];
      expect(addresses.filter((address) => address !== "http://www.w3.org/2000/svg")).toEqual([]);
      expect(text).not.toMatch(/<script|<link|<img|<iframe|@import|url\(|\son\w+=|src=|href=/);
    }
  });

  it("has chart files that librsvg draws on white, with a dark theme for browsers", async ({
    expect,
  }) => {
    for (const svg of buildReport(small, null).svgs.values()) {
      // sharp renders SVG with librsvg.
      const { dominant } = await sharp(Buffer.from(svg)).stats();
      expect(Math.min(dominant.r, dominant.g, dominant.b)).toBeGreaterThan(240);
      expect(svg).not.toContain("var(");
      expect(svg).toMatch(/prefers-color-scheme:dark.*\[fill='#ffffff'\]\{fill:#0d1117\}/);
    }
  });

  it("contains no local paths, user names or keys", ({ expect }) => {
    const { html, svgs } = buildReport(small, null);
    for (const text of [html, ...svgs.values()]) {
      expect(text).not.toMatch(/\/(?:home|root|tmp|Users|work|var|private)\//);
      expect(text).not.toMatch(/Bearer |local_[0-9a-f]{8}/);
    }
  });

  it("draws each chart for wide screens and for phones, with alt text", ({ expect }) => {
    const { html, svgs } = buildReport(small, null);
    expect([...svgs.keys()]).toEqual([
      "1-throughput.svg",
      "2-response-time.svg",
      "3-throughput-by-load.svg",
      "4-cpu.svg",
      "5-tail-latency.svg",
      "6-memory.svg",
      "10-price.svg",
      "7-response-time-by-load.svg",
      "8-capacity.svg",
      "9-tail-at-work.svg",
    ]);
    for (const size of ["wide", "narrow"]) {
      const drawings = html.match(
        new RegExp(
          `<svg class="chart ${size}"[^>]* aria-label="[^"]*leaderboard: [^"]*\\d[^"]*"`,
          "g",
        ),
      );
      // The first screen repeats one chart.
      expect(drawings).toHaveLength(svgs.size + 1);
    }
    for (const svg of svgs.values()) expect(svg).not.toMatch(NO_NUMBER);
  });

  it("stays below 600 KB with ten patterns at all three loads, and names them all", ({
    expect,
  }) => {
    const { html } = buildReport(full, null);
    expect(Buffer.byteLength(html)).toBeLessThan(600_000);
    for (const pattern of PATTERNS) expect(html).toContain(pattern.id);
    expect(html).not.toMatch(NO_NUMBER);
  });

  it("begins with a pattern that failed, and still recommends the others", ({ expect }) => {
    const first = extractFirstScreen(
      buildReport(syntheticRun({ failing: "leaderboard" }), null).html,
    );
    expect(first).toMatch(/Avoid<\/b><ul><li><b>leaderboard<\/b>: 99% of the requests failed/);
    expect(first).toMatch(/API limits<\/th><td[^>]*><a [^>]*><b>rate-limiting<\/b>/);
  });

  it("links each pattern to its page and its panel, and shows the same prices as the costs page", ({
    expect,
  }) => {
    const first = extractFirstScreen(buildReport(full, null).html);
    const costs = readFileSync(join(ROOT, "docs", "costs.md"), "utf8");
    for (const { id } of PATTERNS) {
      const page = first.match(new RegExp(`href="([^"]*/${id}/[^"]*)"`))?.[1] ?? "none";
      expect(existsSync(join(RESULTS_DIR, "a-run", page)), id).toBe(true);
      expect(first).toContain(`/#/${id}"`);
    }
    const prices = first.match(/(?<="Price range">)[^<]*/g) ?? [];
    expect(prices).toHaveLength(JOBS.length);
    for (const end of prices.flatMap((range) => range.split(" to "))) {
      expect(costs).toContain(`| ${end} |`);
    }
  });

  it("calculates times for distant stores from the measured round trips", ({ expect }) => {
    const sessions = small.sessions.map((session) => ({
      ...session,
      loads: session.loads.map((load) => ({
        ...load,
        roundTrips: 1.5,
        requests: { ...load.requests, durationUs: load.requests.durationUs.map(() => 2_000) },
      })),
    }));
    expect(extractFirstScreen(buildReport({ ...small, sessions }, null).html)).toMatch(
      /"Round trips">1.50<.*?"Calculated: stores 5 \/ 100 ms away">9.5 \/ 152 ms</,
    );
    // Earlier runs did not count calls to Durable Objects.
    expect(extractFirstScreen(buildReport(small, null).html)).toContain('"Round trips">≥ 1.00<');
  });

  it("compares the SDK with our limiter, without affecting the patterns' numbers", ({ expect }) => {
    const outcomes = [0, 1].map((operation) => ({ operation, status: 200, error: null }));
    const requests = { endStepMs: [1, 3], durationUs: [1_000, 3_000], outcome: [0, 1], outcomes };
    const sdkSessions = small.sessions.map((session) => ({
      ...session,
      loads: session.loads.slice(0, 1).map((load) => ({ ...load, requests })),
    }));
    const { html, summaries } = buildReport({ ...small, sdkSessions }, null);
    expect(html).toMatch(
      />rate-limiting<\/th>.*?"Mean, ms">1<.*?>@upstash\/ratelimit<\/th>.*?"Mean, ms">3</,
    );
    expect(summaries).toEqual(buildReport(small, null).summaries);
  });

  it("explains at the top why its numbers cannot be trusted", ({ expect }) => {
    const first = extractFirstScreen(
      buildReport(syntheticRun({ disturbed: "cache-aside" }), null).html,
    );
    expect(first).toContain("DISTURBED");
    expect(first).toContain("other programs used 30% of the CPU");
  });

  it("lists at the top what is worse than in another run", ({ expect }) => {
    const first = extractFirstScreen(buildReport(small, earlier).html);
    expect(first).toMatch(/Changed<\/b> since [\w-]+: \d worse/);
    expect(first).toMatch(/<li>leaderboard: response time [\d.]+ ms, was [\d.]+ ms \(worse\)/);
    expect(first).not.toMatch(/<li>cache-aside/);
  });

  it("of a deployment says where to find CPU time and memory, instead of empty charts", ({
    expect,
  }) => {
    const { html, svgs } = buildReport(syntheticRun({ isRemote: true }), null);
    expect([...svgs.keys()].filter((name) => /cpu|memory/.test(name))).toEqual([]);
    expect(html).toMatch(/no charts of CPU time and memory, because .* Metrics tab/);
    expect(buildReport(small, null).html).not.toContain("no charts of CPU time");
    expect(html).not.toMatch(NO_NUMBER);
  });

  it("lists the cautions for production", ({ expect }) => {
    expect(buildReport(small, null).html).toMatch(/id="production".*fencing token.*noeviction/);
  });

  it("escapes all names from the run file", ({ expect }) => {
    const evil = '"><script>alert(1)</script>';
    const patterns = small.patterns.map((pattern) => ({ ...pattern, promise: evil }));
    const { html, svgs } = buildReport({ ...small, patterns }, null);
    expect(html).toContain(escapeHtml(evil));
    for (const text of [html, ...svgs.values()]) expect(text).not.toContain("<script");
  });
});

describe("the layout and charts of the published report", () => {
  const published = files(join(RESULTS_DIR, "example"));
  const chartsWith = (text: string) =>
    Object.keys(published)
      .filter((name) => name.endsWith(".svg") && published[name]?.includes(text))
      .sort();

  it("put the seven charts right after the guide, and collapse the timelines", ({ expect }) => {
    const { document } = parseHTML(published["report.html"] ?? "");
    expect(
      document.querySelectorAll("#first + #conclusions + #production + #charts figure"),
    ).toHaveLength(7);
    const collapsed = [...document.querySelectorAll("details:not([open]) h3")];
    expect(
      collapsed.filter(({ textContent }) => textContent.startsWith("Calls over")),
    ).toHaveLength(4);
  });

  it("show the article's figures only by tier, with a label", ({ expect }) => {
    const byTier = ["3-throughput-by-load.svg", "6-memory.svg", "7-response-time-by-load.svg"];
    expect(chartsWith(withPlainColors('="var(--reference)"').svg)).toEqual(byTier);
    expect(chartsWith("another workload and machine")).toEqual(byTier);
  });

  it.for([
    ["4-cpu.svg", "Stores"],
    ["5-tail-latency.svg", "P99"],
    ["10-price.svg", "Most expensive"],
    ["11-key-value.svg", "Shared isolates"],
  ] as const)("explain the second tone of %s", ([name, label], { expect }) => {
    const swatch = withPlainColors('fill="var(--second)"/>').svg;
    expect(published[name]).toMatch(new RegExp(`${swatch}<text[^>]*>${label}<`));
  });

  it("have no whiskers, unlike a run whose ranking rests on them", ({ expect }) => {
    const whisker = withPlainColors('stroke="var(--ink)"').svg;
    const unpaired = buildReport(small, null).svgs;
    for (const name of ["1-throughput.svg", "2-response-time.svg"]) {
      expect(published[name]).not.toContain(whisker);
      expect(unpaired.get(name)).toContain(whisker);
    }
  });
});

describe("a formatted limit", () => {
  it("matches what the user gave", ({ expect }) => {
    expect(limitText({ quantile: 0.5, ms: 2.5 })).toBe("P50 under 2.5 ms");
    expect(limitText({ quantile: 0.99, ms: 1_500 })).toBe("P99 under 1,500 ms");
    expect(limitText({ quantile: 0.95, ms: 12.125 })).toBe("P95 under 12.125 ms");
  });
});

describe("markup", () => {
  it("escapes text and attribute values", ({ expect }) => {
    const { markup } = element("p", { title: '"><b a="' }, "<i>&");
    expect(markup).toBe('<p title="&quot;&gt;&lt;b a=&quot;">&lt;i&gt;&amp;</p>');
  });
});
