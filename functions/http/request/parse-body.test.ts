import { describe, it } from "vitest";
import * as z from "zod";
import { createApp } from "../../app.ts";
import { depsFor } from "../../runtime/deps.ts";
import { getEndpointSpec } from "../hono-routes.ts";
import { parseBody } from "./parse-body.ts";

const MEMORY = { takeMore: () => true };

type List = { path: string[]; max: number | undefined };

function findLists({ properties = {} }: z.core.JSONSchema.JSONSchema): List[] {
  return Object.entries(properties).flatMap(([name, field]) => {
    if (typeof field !== "object") return [];
    const lists = field.type === "array" ? [{ path: [], max: field.maxItems }] : findLists(field);
    return lists.map(({ path, max }) => ({ path: [name, ...path], max }));
  });
}

describe("a list in a body", () => {
  it("is cut to one item too many before it is validated, in every endpoint", ({ expect }) => {
    const specs = createApp(depsFor).routes.flatMap((route) => getEndpointSpec(route) ?? []);
    let checkedLists = 0;
    for (const spec of specs) {
      if (spec.body === undefined) continue;
      const schema = z.toJSONSchema(spec.body, { io: "input", unrepresentable: "any" });
      const lists = findLists(schema);
      const allLists = JSON.stringify(schema).split('"type":"array"').length - 1;
      expect(lists.length, `${spec.operation} has a list inside a list`).toBe(allLists);
      for (const { path, max = Number.NaN } of lists) {
        const body = path.reduceRight<unknown>(
          (inner, name) => ({ [name]: inner }),
          Array(2_000).fill(1),
        );
        const parsed = parseBody(JSON.stringify(body), spec, MEMORY);
        expect(parsed, spec.operation).toHaveProperty(["value", ...path, "length"], max + 1);
        checkedLists += 1;
      }
    }
    expect(checkedLists).toBeGreaterThan(20);
  });
});
