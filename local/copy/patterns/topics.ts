/**
 * @module
 * The topics of line-streams, each followed by its groups. Messages are not copied: let the consumers finish them.
 *
 *     {"topic":"orders","partitions":4}
 *     {"topic":"orders","group":"mails","from":"earliest","visibilityMs":60000,"maxDeliveries":5}
 */
import * as z from "zod";
import type { Client, Operations } from "../../../shared/client/index.ts";
import { type Copied, EntryRefused, putDefinition, refusalOf, ServiceFailed } from "../copied.ts";
import { definitionRevision, faultOf, name } from "./line-shape.ts";

const PAGE_TOPICS = 20;

type TopicBody = Operations["PUT /line-streams/topics/{topic}"]["input"]["body"];
type GroupBody = Operations["PUT /line-streams/topics/{topic}/groups/{group}"]["input"]["body"];

/** The service checks the rest. */
const shape = z.looseObject(
  { topic: name("topic"), group: name("group").optional(), definitionRevision },
  "it must be an object in braces",
);

type Entry = z.infer<typeof shape>;

export const topicsAt = (client: Client, prefix: string): Copied<Entry> => ({
  async read(cursor) {
    const query = { prefix, cursor, limit: PAGE_TOPICS };
    const { data, error } = await client.request("GET /line-streams/topics", { query });
    if (data === undefined) throw new ServiceFailed(error);
    const lines: string[] = [];
    for (const { topic } of data.topics) lines.push(...(await linesOf(client, topic)));
    return { lines, next: data.cursor };
  },
  parse(json) {
    const parsed = shape.safeParse(json);
    return parsed.success ? parsed.data : faultOf(parsed.error);
  },
  async write(lines) {
    // One after the other, because a group needs its topic.
    for (const line of lines) {
      const refusal = await put(client, line.entry);
      if (refusal !== null) throw new EntryRefused(line, refusal);
    }
    return 0;
  },
});

/** None if the topic was deleted meanwhile. */
async function linesOf(client: Client, topic: string): Promise<string[]> {
  const path = { topic };
  const stored = await client.request("GET /line-streams/topics/{topic}", { path });
  const stats = await client.request("GET /line-streams/topics/{topic}/stats", { path });
  if (refusalOf(stored.error ?? stats.error) !== null) return [];
  const { partitions, maxLength, retentionMs } = stored.data ?? {};
  const limits = { maxLength: maxLength ?? undefined, retentionMs: retentionMs ?? undefined };
  const lines = [JSON.stringify({ topic, partitions, ...limits })];
  for (const { group } of stats.data?.groups ?? []) {
    const route = "GET /line-streams/topics/{topic}/groups/{group}";
    const { data, error } = await client.request(route, { path: { topic, group } });
    if (refusalOf(error) !== null || data === undefined) continue;
    const { createdAt: _, ...settings } = data;
    lines.push(JSON.stringify(settings));
  }
  return lines;
}

async function put(client: Client, { topic, group, ...settings }: Entry): Promise<string | null> {
  if (group === undefined) {
    const body = settings as unknown as TopicBody;
    const written = await client.request("PUT /line-streams/topics/{topic}", {
      path: { topic },
      body,
    });
    return refusalOf(written.error);
  }
  const { definitionRevision: revision, ...definition } = settings;
  const input = { path: { topic, group }, body: definition as unknown as GroupBody };
  return await putDefinition(revision, (query) =>
    client.request("PUT /line-streams/topics/{topic}/groups/{group}", { ...input, query }),
  );
}
