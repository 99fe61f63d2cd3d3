/**
 * @module
 * Exports and imports the items of cache-aside: `{"id":"book-1","value":{"title":"Dune"}}`.
 */
import * as z from "zod";
import type { Client } from "../../../shared/client/index.ts";
import { exactData, parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { LIMITS } from "../../../shared/limits.ts";
import {
  type Copied,
  type Part,
  refusalUnlessPresent,
  ServiceFailed,
  writeEach,
} from "../pattern-adapter.ts";
import { faultOf, name, shapeOf, sizeFault } from "./line-schema.ts";

const PAGE_ITEMS = 500;

interface Item {
  readonly id: string;
  readonly value: unknown;
}

const shape = shapeOf({
  id: name("id"),
  value: z.unknown().refine((value) => value !== undefined, "value is missing"),
});

export const itemsAt = (client: Client, part: Part): Copied<Item> => ({
  async read(cursor) {
    const query = { prefix: part.prefix, cursor, limit: PAGE_ITEMS };
    const answer = await client.request("GET /cache-aside/items", { query });
    if (answer.data === undefined) throw new ServiceFailed(answer.error);
    const { items, cursor: next } = await exactData(answer);
    return { lines: items.map(({ id, value }) => JSON.stringify({ id, value })), next };
  },
  parse(json, line) {
    const parsed = shape.safeParse(json);
    if (!parsed.success) return faultOf(parsed.error);
    const { value } = parseExactly(line) as Item;
    return (
      sizeFault("value", value, { bytesMax: LIMITS.valueBytes }) ?? { id: parsed.data.id, value }
    );
  },
  identify: ({ id, value }) => [id, JSON.stringify(value)],
  async write(lines) {
    await writeEach(
      lines,
      ({ id }) => id,
      async ({ id, value }) => {
        const put = {
          path: { id },
          body: value,
          headers: part.isBackup ? { "If-None-Match": "*" as const } : {},
        };
        const { error } = await client.request("PUT /cache-aside/items/{id}", put);
        return refusalUnlessPresent(error, "cache-aside items", part);
      },
    );
    return 0;
  },
});
