/**
 * @module
 * Builds SVG and HTML as strings. All text and all attribute values are escaped here, so a name from a run file can never
 * become markup.
 */

/** Safe markup. Only `element`, `join` and `trusted` create it. */
export interface Markup {
  readonly markup: string;
}

export type Attributes = Readonly<Record<string, string | number | undefined>>;
export type Child = Markup | string | number | null;

export const escapeHtml = (raw: string | number): string =>
  String(raw)
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&quot;");

/** Strings and numbers among the children become text. Attributes that are `undefined` are left out. */
export function element(name: string, attributes: Attributes = {}, ...children: Child[]): Markup {
  const list = Object.entries(attributes)
    .filter(([, value]) => value !== undefined)
    .map(
      ([key, value]) =>
        ` ${key}="${escapeHtml(typeof value === "number" ? roundCoordinate(value) : (value ?? ""))}"`,
    )
    .join("");
  const content = join(children).markup;
  const isEmpty = content === "" && (VOID_ELEMENTS.has(name) || SVG_SHAPES.has(name));
  return { markup: isEmpty ? `<${name}${list}/>` : `<${name}${list}>${content}</${name}>` };
}

export function join(children: readonly Child[]): Markup {
  const parts = children.flatMap((child) => {
    if (child === null) return [];
    return typeof child === "object" ? child.markup : escapeHtml(child);
  });
  return { markup: parts.join("") };
}

/** Marks our own text as safe, such as a style sheet. Never use it for data. */
export const trusted = (markup: string): Markup => ({ markup });

/** Rounds coordinates to two decimals, which halves the output and makes it identical on every machine. */
const roundCoordinate = (value: number): string => String(Math.round(value * 100) / 100);

const VOID_ELEMENTS = new Set(["meta", "br", "hr", "img"]);
const SVG_SHAPES = new Set(["rect", "circle", "line", "path", "polyline", "polygon", "use"]);
