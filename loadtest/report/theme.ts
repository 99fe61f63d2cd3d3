/** @module Light and dark colours for the page and its charts. No information is conveyed by colour alone. */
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

/** `root` is the selector that gets the variables: `:root` on the page, or the SVG element in a standalone chart. */
export const themeCss = (root: string): string =>
  [
    `${root}{${variables(LIGHT)};color-scheme:light}`,
    `@media screen and (prefers-color-scheme:dark){${root}{${variables(DARK)};color-scheme:dark}}`,
    "svg.chart{font:12px system-ui,sans-serif;color:var(--ink);fill:currentColor;text-anchor:middle}",
  ].join("");
