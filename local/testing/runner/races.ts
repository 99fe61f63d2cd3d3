/**
 * @module
 * Recognizes the tests that race callers or check a history. A rare failure is what they look for, so they are never
 * rerun. A forgotten tag would hide such a failure, so a test's name and code count too.
 */
import { parse } from "@babel/parser";
import { isFunction, type Node, traverseFast } from "@babel/types";

/** The tag for a race that neither its name nor its code reveals. */
export const RACE_TAG = "race";

const RACE_WORDS =
  /\brac(?:e|ing)|concurren|simultaneous|parallel|compet|contend|stampede|histor(?:y|ies)|lineariz|interleav|oracle|simulation|chaos|torture/i;

interface DeclaredTest {
  /** Includes the path of its file and the names of its suites. */
  readonly name: string;
  readonly tags: readonly string[];
  /** The text of its file. */
  readonly source: string;
  readonly line: number | undefined;
}

export function isRace(test: DeclaredTest): boolean {
  return (
    test.tags.includes(RACE_TAG) ||
    RACE_WORDS.test(test.name) ||
    /\bPromise\.(?:all|any)|[cC]oncurrent|\bhistory\b/.test(codeOf(test))
  );
}

/** Returns the test's code with the functions of its file that it uses, or the whole file if the test is not found. */
function codeOf({ source, line = 0 }: DeclaredTest): string {
  const textOf = ({ start, end }: Node) => source.slice(start ?? 0, end ?? 0);
  const functions: { readonly name: string; readonly text: string }[] = [];
  let declaration = source;
  traverseFast(parse(source, { sourceType: "module", plugins: ["typescript"] }), (node) => {
    const name = functionName(node);
    if (name !== undefined) functions.push({ name, text: textOf(node) });
    const isAtLine = node.loc && node.loc.start.line <= line && line <= node.loc.end.line;
    if (
      isAtLine &&
      node.type === "ExpressionStatement" &&
      /^(?:it|test)(?![a-z])/.test(textOf(node))
    )
      declaration = textOf(node);
  });
  const used = new Set([declaration]);
  for (const code of used) {
    const words = new Set(code.match(/[\w$]+/g));
    for (const { name, text } of functions) if (words.has(name)) used.add(text);
  }
  return [...used].join("\n");
}

function functionName(node: Node): string | undefined {
  if (node.type === "FunctionDeclaration") return node.id?.name;
  if (node.type !== "VariableDeclarator" || node.id.type !== "Identifier") return undefined;
  return isFunction(node.init) ? node.id.name : undefined;
}
