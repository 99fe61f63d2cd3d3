/**
 * @module
 * Removes what only the OpenAPI document needs from a module of `functions/`. The package contains that document prebuilt
 * (`local/console/api-reference.ts`). The schemas of responses then have no users left, so tree-shaking drops them too.
 */
import { applyEdits, type Edit, keyOf, type Node, type Program, walk } from "./syntax.ts";

/** Of an `EndpointSpec`, or of an object that is spread into one. */
const SPEC_FIELDS = ["summary", "example", "replies", "problems"];
/** An object with one of these is such a spec. */
const SPEC_MARKS = ["summary", "mutates"];

export function omitApiDocs(code: string, program: Program): string {
  const edits: Edit[] = [];
  const visit = (node: Node, parent: Node | null) => {
    if (node.type === "Property" && parent?.type === "ObjectExpression") {
      const isSpec = parent.properties.some((one) => SPEC_MARKS.includes(keyOf(one) ?? ""));
      const key = keyOf(node) ?? "";
      if (key !== "description" && !(isSpec && SPEC_FIELDS.includes(key))) return true;
      const next = parent.properties[parent.properties.indexOf(node) + 1];
      edits.push({ start: node.start, end: next?.start ?? parent.end - 1, text: "" });
      return false;
    }
    if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return true;
    const { object, property } = node.callee;
    if (property.type !== "Identifier" || property.name !== "meta") return true;
    edits.push({ start: code.lastIndexOf(".", property.start), end: node.end, text: "" });
    walk(object, visit);
    return false;
  };
  walk(program, visit);
  return applyEdits(code, edits);
}
