/**
 * @module
 * Marks the initializers of a chunk's constants as free of side effects. `"sideEffects": false` lets a bundler drop whole
 * files only, and a chunk holds hundreds of modules: without the marks, every Worker would get all of their constants.
 */
import { applyEdits, findConstants, isFunction, type Node, type Program, wrap } from "./syntax.ts";

export function pureConstants(code: string, program: Program): string {
  const edits = findConstants(program)
    .filter(({ init }) => !isPlain(init) && !isMarked(code, init))
    .flatMap(({ init }) => wrap(init, "/* @__PURE__ */ (() => (", "))()"));
  return applyEdits(code, edits);
}

/** Whether any bundler can see, without an annotation, that evaluating the node has no side effects. */
function isPlain(node: Node | null): boolean {
  switch (node?.type) {
    case undefined:
    case "Literal":
    case "Identifier":
    // A wrapped class would lose its inferred name.
    case "ClassExpression":
      return true;
    case "TemplateLiteral":
      return node.expressions.length === 0;
    case "ArrayExpression":
      return node.elements.every(isPlain);
    case "ObjectExpression":
      return node.properties.every(isPlain);
    case "Property":
      return !node.computed && isPlain(node.value as Node);
    default:
      return node !== null && isFunction(node);
  }
}

function isMarked(code: string, node: Node): boolean {
  if (node.type !== "CallExpression" && node.type !== "NewExpression") return false;
  const hasMark = code.endsWith("__PURE__ */ ", node.start);
  return hasMark && node.callee.type === "Identifier" && node.arguments.every(isPlain);
}
