/**
 * @module
 * Finds regular expressions that backtrack for more than linear time, with `scslre`.
 */
import type { Node } from "@babel/types";
import { analyse, type Literal } from "scslre";
import { parseModule } from "../../cli/project/syntax.ts";

/** Exempts an expression if it is in a comment that ends on the line above. */
const EXCEPTION = /Backtracking is harmless because \w/;

/** Returns the slow expressions of a module, whether they are literals or built with `RegExp`. */
export function slowExpressions(code: string): string[] {
  const { isParsed, nodes, comments } = parseModule(code);
  if (!isParsed) return ["cannot be parsed"];
  const exemptLines = comments
    .filter(({ value }) => EXCEPTION.test(value))
    .map(({ loc }) => (loc?.end.line ?? 0) + 1);
  return nodes.flatMap((node) => {
    const expression = expressionAt(node, nodes);
    if (expression === null || exemptLines.includes(node.loc?.start.line ?? 0)) return [];
    const isSlow = analyse(expression, { maxReports: 1 }).reports.length > 0;
    return isSlow ? [`/${expression.source}/`] : [];
  });
}

function expressionAt(node: Node, nodes: readonly Node[]): Literal | null {
  if (node.type === "RegExpLiteral") return { source: node.pattern, flags: node.flags };
  if (node.type !== "NewExpression" && node.type !== "CallExpression") return null;
  if (node.callee.type !== "Identifier" || node.callee.name !== "RegExp") return null;
  const [source, flags] = node.arguments;
  return {
    source: textOf(source, nodes),
    flags: flags?.type === "StringLiteral" ? flags.value : "",
  };
}

/** Evaluates strings, templates and the module's own constants. Anything else becomes `1`, which is valid anywhere. */
function textOf(node: Node | null | undefined, nodes: readonly Node[]): string {
  if (node?.type === "StringLiteral") return node.value;
  if (node?.type === "TemplateLiteral") {
    const parts = node.expressions.map((part) => textOf(part, nodes));
    return node.quasis.map(({ value }, index) => value.cooked + (parts[index] ?? "")).join("");
  }
  if (node?.type !== "Identifier") return "1";
  const constant = nodes
    .filter((other) => other.type === "VariableDeclarator")
    .find(({ id }) => id.type === "Identifier" && id.name === node.name);
  return textOf(constant?.init, nodes);
}
