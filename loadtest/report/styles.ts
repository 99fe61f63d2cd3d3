/**
 * @module
 * The styles of the page and its charts, in a light and a dark theme. Only system fonts are used, so the page loads no
 * external resources. No information is conveyed by colour alone.
 */

const LIGHT = {
  ink: "#1c2128",
  soft: "#57606a",
  grid: "#d8dde3",
  paper: "#ffffff",
  panel: "#f4f6f8",
  good: "#116329",
  bad: "#b3261e",
  main: "#0b67a8",
  second: "#8fc1e3",
  reference: "#c2500a",
};

const DARK: typeof LIGHT = {
  ink: "#e6edf3",
  soft: "#9aa5b1",
  grid: "#30363d",
  paper: "#0d1117",
  panel: "#161b22",
  good: "#56d364",
  bad: "#ff7b72",
  main: "#5eb0ef",
  second: "#2a5f8c",
  reference: "#ff9d5c",
};

const variables = (palette: typeof LIGHT): string =>
  Object.entries(palette)
    .map(([name, value]) => `--${name}:${value}`)
    .join(";");

export const themeCss: string = [
  `:root{${variables(LIGHT)};color-scheme:light}`,
  `@media screen and (prefers-color-scheme:dark){:root{${variables(DARK)};color-scheme:dark}}`,
  "svg.chart{font:12px system-ui,sans-serif;color:var(--ink);fill:currentColor;text-anchor:middle}",
].join("");

/** The attributes of a standalone chart's root, in place of the page's style sheet. */
export const CHART_FILE_ATTRIBUTES = `font-family="system-ui,sans-serif" font-size="12" text-anchor="middle" fill="${LIGHT.ink}"`;

/**
 * Replaces the color variables in a chart's attributes with the light theme's colors, because librsvg and other
 * converters ignore CSS variables. `darkCss` swaps those colors in a browser that prefers the dark theme.
 */
export function withPlainColors(svg: string): { readonly svg: string; readonly darkCss: string } {
  let plain = svg.replaceAll('="currentColor"', '="var(--ink)"');
  const rules: string[] = [];
  const dark = new Map(Object.entries(DARK));
  for (const [name, light] of Object.entries(LIGHT)) {
    plain = plain.replaceAll(`="var(--${name})"`, `="${light}"`);
    for (const paint of ["fill", "stroke"])
      rules.push(`[${paint}='${light}']{${paint}:${dark.get(name)}}`);
  }
  return {
    svg: plain,
    darkCss: `@media screen and (prefers-color-scheme:dark){${rules.join("")}}`,
  };
}

const TEXT = [
  "*{box-sizing:border-box}",
  "body{margin:0;background:var(--paper);color:var(--ink);font:16px/1.4 system-ui,sans-serif}",
  "main{max-width:1240px;margin:0 auto;padding:20px 20px 60px}",
  "h1{font-size:26px;line-height:1.2;margin:0}",
  "h2{font-size:21px;line-height:1.25;margin:44px 0 6px}",
  "p,li{overflow-wrap:anywhere}",
  "p{margin:6px 0}",
  "ul{margin:6px 0;padding-left:20px}",
  "small,.soft,caption,figcaption p{color:var(--soft);font-size:.85em}",
  "td small,th small{display:block;font-weight:400}",
  "code{font:13px ui-monospace,monospace;overflow-wrap:anywhere}",
  "a{color:var(--main)}a.panel{font-size:13px;font-weight:400;margin-left:4px;white-space:nowrap}",
  ".good{color:var(--good)}.bad{color:var(--bad)}",
  "summary{cursor:pointer;font-weight:600;padding:10px 0}",
  "details>[id]{scroll-margin-top:3rem}",
  "details{border-top:1px solid var(--grid)}",
];

const FIRST_SCREEN = [
  ".verdict{border-left:5px solid var(--good);background:var(--panel);padding:6px 12px;margin:12px 0}",
  ".example{border:2px solid var(--reference);padding:6px 12px;margin:0 0 14px}",
  ".verdict.invalid{border-color:var(--bad)}",
  "#jobs tbody th{font-weight:400;white-space:normal}",
  "#jobs thead th:first-child{width:11%}#jobs thead th:nth-child(2){width:27%}",
  "#jobs td:nth-last-child(2){white-space:normal;min-width:6.5em}",
  "@media (min-width:1001px){#jobs thead th:last-child{width:26%}}",
  "#jobs td.number{font-weight:600}#jobs small{font-size:.9em}",
  "@media (max-width:1000px){#jobs th,#jobs td{padding-right:8px}#jobs td:nth-last-child(2){min-width:0}}",
  "#first h2{margin-top:20px}",
  "#first figure:first-child:nth-last-child(3){grid-row:span 2}",
  ".callout details,.callout summary{border:0;padding:0;font-weight:400}",
  ".callout{border-bottom:1px solid var(--grid);margin:0 0 8px;padding:0 0 8px}",
];

const TABLES = [
  "table{border-collapse:collapse;width:100%;margin:8px 0 16px;font-size:14.5px}",
  "caption{text-align:left;padding:4px 0}",
  "th,td{text-align:left;vertical-align:top;padding:4px 14px 4px 0;border-bottom:1px solid var(--grid)}",
  "th:last-child,td:last-child{padding-right:0}",
  "thead th{color:var(--soft);font-weight:600;font-size:13px;vertical-align:bottom}",
  "tbody th{font-weight:600;white-space:nowrap}",
  "th small{white-space:normal}",
  ".number{text-align:right;font-variant-numeric:tabular-nums}",
  "td.number{white-space:nowrap}td.number small{white-space:normal}",
];

/**
 * On a phone, each row becomes a card. Its first cell is the heading, and the other cells are labelled with their
 * column names.
 */
const CARDS = [
  "thead{position:absolute;width:1px;height:1px;overflow:hidden;clip-path:inset(50%)}",
  "table,caption,tbody{display:block}",
  "tbody tr{display:flex;flex-wrap:wrap;gap:2px 16px;padding:8px 0;border-bottom:1px solid var(--grid)}",
  "tbody th,tbody td{border:0;padding:0;white-space:normal;overflow-wrap:anywhere}",
  "tbody th,tbody td:not(.number){flex:1 0 100%}",
  "td.number{text-align:left;white-space:normal}",
  "#jobs tbody th{font-size:17px;font-weight:600}",
  "#jobs td:nth-child(2)::before{display:none}",
  "td[data-name]::before{content:attr(data-name);display:block;color:var(--soft);font-size:12px}",
];

const CHARTS = [
  ".charts{display:grid;grid-template-columns:1fr 1fr;grid-auto-flow:dense;gap:28px 32px;margin:14px 0}",
  "figure{margin:0;break-inside:avoid;min-width:0}",
  "figure.whole{grid-column:1/-1}",
  "h3{font-size:16px;margin:0}",
  "figcaption p{margin:0 0 6px}",
  "figcaption p.article{color:var(--reference)}",
  "svg.chart{display:block;width:100%;height:auto}",
  "svg.narrow{display:none}",
];

/** Uses the narrow drawings when two columns must fit on a small page. */
const NARROW_CHARTS_CSS =
  "figure:not(.whole) svg.wide{display:none}figure:not(.whole) svg.narrow{display:block}";

const PRINT = [
  NARROW_CHARTS_CSS,
  "@page{size:A4;margin:12mm}",
  "body{font-size:12.5px}",
  "h1{font-size:22px}",
  "h2{margin-top:28px}",
  "main{max-width:none;padding:0}",
  "#first{break-after:page}",
  "#charts{break-before:page}",
  "h2,h3,caption{break-after:avoid}",
  "tr{break-inside:avoid}",
  "table{font-size:11.5px}",
  "a{color:inherit;text-decoration:none}a.panel{display:none}",
  "thead th,code{font-size:11px}",
  "details::details-content{content-visibility:visible;display:block;height:auto}",
];

const mediaQuery = (condition: string, rules: readonly string[]): string =>
  `@media ${condition}{${rules.join("")}}`;

export const pageCss = [
  ...TEXT,
  ...FIRST_SCREEN,
  ...TABLES,
  ...CHARTS,
  mediaQuery("screen and (max-width:900px)", [NARROW_CHARTS_CSS]),
  mediaQuery("screen and (max-width:640px)", [
    ...CARDS,
    "main{padding:14px 20px 40px}",
    "h1{font-size:22px}",
    ".charts{grid-template-columns:1fr}",
    "figure svg.wide{display:none}",
    "figure svg.narrow{display:block}",
  ]),
  mediaQuery("print", PRINT),
].join("");
