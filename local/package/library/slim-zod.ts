/**
 * @module
 * Removes the methods of zod's schemas that this project never calls. A bundler cannot do that, and the methods keep most of
 * zod alive: JSON Schema conversion, codecs, and formats from emoji to JWT.
 */
import {
  applyEdits,
  type Edit,
  keyOf,
  type Node,
  type Program,
  type Property,
  walk,
} from "./syntax.ts";

/** The module that defines those methods. */
export const ZOD_SCHEMAS: RegExp = /[\\/]zod[\\/]v4[\\/]classic[\\/]schemas\.js$/;

/** Statements that set up JSON Schema conversion, and the detection of cycles, which JSON cannot contain. */
const UNUSED_STATEMENTS = ["inst._zod.processJSONSchema", "_ensureDefaultMemoizer()"];

/** @param callers the source of every module that can get hold of a schema */
export function slimZod(code: string, program: Program, callers: string): string {
  const ownUses = namesIn(code, /\b(?:this|inst|schema)\??\.(\w+)/g);
  // `z.url()` calls a function, and not the method of that name.
  const called = new Set([...ownUses, ...namesIn(callers, /(?<!\bz|\bz\.iso)\.(\w+)[(<]/g)]);
  const read = new Set([...ownUses, ...namesIn(callers, /\.(\w+)/g)]);
  const isUsed = (member: Property) => {
    const isMethod = member.type === "Property" && member.method;
    return (isMethod ? called : read).has(keyOf(member) ?? "");
  };
  const textOf = ({ start, end }: Pick<Node, "start" | "end">) => code.slice(start, end);
  const edits: Edit[] = [];
  walk(program, (node, parent) => {
    const { start, end } = node;
    if (
      node.type === "ExpressionStatement" &&
      UNUSED_STATEMENTS.some((one) => code.startsWith(one, start))
    ) {
      edits.push({ start, end, text: "" });
      return false;
    }
    if (node.type !== "ObjectExpression" || parent?.type !== "CallExpression") return true;
    if (!["core.$constructor", "util.derived"].includes(textOf(parent.callee))) return true;
    edits.push({
      start,
      end,
      text: `{ ${node.properties.filter(isUsed).map(textOf).join(",\n")} }`,
    });
    return false;
  });
  // The compiling parser needs `eval`, which Workers do not allow.
  return applyEdits(code, edits).replace("core.$ZodObjectJIT.", "core.$ZodObject.");
}

function namesIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(([, name]) => name ?? []);
}
