/**
 * @module
 * Exports and imports the items of cache-aside: `{"id":"book-1","value":{"title":"Dune"}}`.
 */

import * as z from "zod";
import { exactData, parseExactly } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { LIMITS } from "../../../../shared/limits.ts";
import {
  type AdapterOptions,
  getRejectionUnlessPresent,
  type PatternAdapter,
  ServiceFailed,
  writeEach,
} from "../pattern-adapter.ts";
import { readLines } from "../read-lines.ts";
import type { TargetClient } from "../target-client.ts";
import { checkSize, formatSchemaError, name, strictLineSchema } from "./line-schema.ts";
import { MSET_RECORDS_PER_STEP, writeWithMset } from "./mset-batches.ts";

const PAGE_SIZE = 500;

interface Item {
  readonly id: string;
  readonly value: unknown;
}

const lineSchema = strictLineSchema({
  id: name("id"),
  value: z.unknown().refine((value) => value !== undefined, "value is missing"),
});

export const createItemsAdapter = (
  client: TargetClient,
  adapterOptions: AdapterOptions,
): PatternAdapter<Item> => ({
  async read(cursor) {
    const query = { prefix: adapterOptions.prefix, cursor, limit: PAGE_SIZE };
    const response = await client.request("GET /cache-aside/items", { query });
    if (response.data === undefined) throw new ServiceFailed(response.error);
    const { items, cursor: next } = await exactData(response);
    return { lines: items.map(({ id, value }) => JSON.stringify({ id, value })), next };
  },
  parse(json, line) {
    const parsed = lineSchema.safeParse(json);
    if (!parsed.success) return formatSchemaError(parsed.error);
    const { value } = parseExactly(line) as Item;
    return (
      checkSize("value", value, { bytesMax: LIMITS.valueBytes }) ?? { id: parsed.data.id, value }
    );
  },
  // A restore must get past an item of any size.
  ...(adapterOptions.isBackup && { readLines: (file) => readLines(file, Infinity) }),
  nameIfSkippable(json) {
    // A well-formed line can only have exceeded the API's limits, which do not apply to SQL.
    const { data } = lineSchema.safeParse(json);
    return adapterOptions.isBackup && data ? `the item ${data.id}` : null;
  },
  identify: ({ id, value }) => [id, JSON.stringify(value)],
  recordsPerStep: MSET_RECORDS_PER_STEP,
  async write(lines) {
    const byId = new Map(lines.map((line) => [line.entry.id, line]));
    const target = {
      client,
      sizeOf: ({ value }: Item) => Buffer.byteLength(JSON.stringify(value)),
      send(entries: readonly Item[], ifAbsent: boolean) {
        const items = entries.map(({ id, value }) => ({ id, valueJson: JSON.stringify(value) }));
        return client.request("POST /cache-aside/mset", { body: { items, ifAbsent } });
      },
    };
    await writeEach(
      await writeWithMset([...byId.values()], target, adapterOptions),
      ({ id }) => id,
      async ({ id, value }) => {
        const put = {
          path: { id },
          body: value,
          headers: adapterOptions.isBackup ? { "If-None-Match": "*" as const } : {},
        };
        const { error } = await client.request("PUT /cache-aside/items/{id}", put);
        return getRejectionUnlessPresent(error, adapterOptions);
      },
    );
    return 0;
  },
});
