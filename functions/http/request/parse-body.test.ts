import { describe, it } from "vitest";
import * as z from "zod";
import { createApp } from "../../app.ts";
import { depsFor } from "../../runtime/deps.ts";
import { getEndpointSpec } from "../hono-routes.ts";
import { parseBody } from "./parse-body.ts";

const MEMORY = { takeMore: () => true };

describe("a list in a body", () => {
  it("is cut to one item too many before it is validated, in every endpoint", ({ expect }) => {
    const specs = createApp(depsFor).routes.flatMap((route) => getEndpointSpec(route) ?? []);
    let checkedLists = 0;
    for (const spec of specs) {
      if (spec.body === undefined) continue;
      const schema = z.toJSONSchema(spec.body, { io: "input", unrepresentable: "any" });
      const lists = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
        typeof field === "object" && field.type === "array" ? [{ name, max: field.maxItems }] : [],
      );
      const allLists = JSON.stringify(schema).split('"type":"array"').length - 1;
      expect(lists.length, `${spec.operation} has a nested list`).toBe(allLists);
      for (const { name, max = Number.NaN } of lists) {
        const parsed = parseBody(JSON.stringify({ [name]: Array(2_000).fill(1) }), spec, MEMORY);
        expect(parsed, spec.operation).toHaveProperty(["value", name, "length"], max + 1);
        checkedLists += 1;
      }
    }
    expect(checkedLists).toBeGreaterThan(20);
  });
});
