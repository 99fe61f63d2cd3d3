/**
 * @module
 * Gives each name of a module-level destructuring a declaration of its own, which can be made lazy or dropped:
 *
 *     const { get: GET } = specs();   →   const $parts0 = specs(); const GET = $parts0.get;
 */
import { applyEdits, type Edit, type Program } from "./syntax.ts";

export function splitDestructuring(code: string, { body }: Program): string {
  const edits = body
    .flatMap((statement) =>
      statement.type === "VariableDeclaration" ? statement.declarations : [],
    )
    .flatMap(({ id, end }, index): Edit[] => {
      if (id.type !== "ObjectPattern") return [];
      const whole = `$parts${index}`;
      const parts = id.properties.map((part) => {
        if (
          part.type !== "Property" ||
          part.key.type !== "Identifier" ||
          part.value.type !== "Identifier" ||
          part.computed
        ) {
          throw new Error(
            `At module level, destructure plain names only: ${code.slice(id.start, id.end)}`,
          );
        }
        return `; const ${part.value.name} = ${whole}.${part.key.name}`;
      });
      return [
        { start: id.start, end: id.end, text: whole },
        { start: end, text: parts.join("") },
      ];
    });
  return applyEdits(code, edits);
}
