/** @module The filter of the API reference. Swagger UI's own searches only tags and paths, and not the summaries. */

/** The parts of Immutable.js's maps and lists that the filter uses. */
interface Collection<Item> {
  readonly size: number;
  filter(keep: (item: Item) => boolean): Collection<Item>;
  map(change: (item: Item, key: string) => Item): Collection<Item>;
}

interface Operation {
  getIn(path: readonly string[]): unknown;
}

interface Tag {
  get(name: "operations"): Collection<Operation>;
  set(name: "operations", operations: Collection<Operation>): Tag;
}

const SEARCHED_FIELDS = [["path"], ["operation", "summary"], ["operation", "operationId"]];

/** Keeps the operations whose tag, path, summary or ID contains the phrase, and the tags that have any. */
export function filterOperations(tags: Collection<Tag>, phrase: string): Collection<Tag> {
  const matches = (text: unknown) =>
    typeof text === "string" && text.toLowerCase().includes(phrase.trim().toLowerCase());
  const isFound = (operation: Operation) =>
    SEARCHED_FIELDS.some((field) => matches(operation.getIn(field)));
  return tags
    .map((tag, name) =>
      matches(name) ? tag : tag.set("operations", tag.get("operations").filter(isFound)),
    )
    .filter((tag) => tag.get("operations").size > 0);
}

interface SwaggerSystem {
  readonly React: { createElement(type: unknown, props: object, child?: unknown): unknown };
}

/** Wraps the filter's field, because Swagger UI has no option for its placeholder. */
export function relabelFilter(Field: unknown, { React }: SwaggerSystem) {
  const ref = (element: Element | null) =>
    element?.querySelector("input")?.setAttribute("placeholder", "Filter by tag, path or summary");
  return (props: object) => React.createElement("div", { ref }, React.createElement(Field, props));
}
