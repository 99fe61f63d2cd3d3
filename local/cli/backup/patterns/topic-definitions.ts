/**
 * @module
 * Exports and imports the topics of line-streams, each followed by its groups. Messages are not copied: let the
 * consumers finish them.
 *
 *     {"topic":"orders","partitions":4,"retentionMs":604800000,"definitionRevision":1}
 *     {"topic":"orders","group":"mails","from":"earliest","visibilityMs":60000,"maxDeliveries":5}
 *
 * A group from `latest` also has its `createdAt`, because it must receive every message published since then.
 */

import * as z from "zod";
import type { Operations } from "../../../../shared/client/index.ts";
import {
  type AdapterOptions,
  describeConflict,
  EntryRejectedError,
  getRejection,
  getStored,
  hasNewerRevision,
  type PatternAdapter,
  putDefinition,
  ServiceFailed,
  serializeSettings,
  validate,
} from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { definitionRevision, formatSchemaError, name, timestamp } from "./line-schema.ts";

const PAGE_SIZE = 20;

type TopicBody = Operations["PUT /line-streams/topics/{topic}"]["input"]["body"];
type GroupBody = Operations["PUT /line-streams/topics/{topic}/groups/{group}"]["input"]["body"];
type Stats = Operations["GET /line-streams/topics/{topic}/stats"]["data"];

/** The remaining fields are validated by the service. */
const lineSchema = z.looseObject(
  {
    topic: name("topic"),
    group: name("group").optional(),
    definitionRevision,
    createdAt: timestamp("createdAt"),
  },
  "the line must be a JSON object",
);

type DefinitionLine = z.infer<typeof lineSchema>;

export const createTopicsAdapter = (
  client: TargetClient,
  adapterOptions: AdapterOptions,
): PatternAdapter<DefinitionLine> => ({
  async read(cursor) {
    const query = { prefix: adapterOptions.prefix, cursor, limit: PAGE_SIZE };
    const { data, error } = await client.request("GET /line-streams/topics", { query });
    if (data === undefined) throw new ServiceFailed(error);
    const lines: string[] = [];
    for (const { topic } of data.topics)
      lines.push(...(await exportTopic(client, topic, adapterOptions)));
    return { lines, next: data.cursor };
  },
  parse(json) {
    const parsed = lineSchema.safeParse(json);
    return parsed.success ? parsed.data : formatSchemaError(parsed.error);
  },
  identifyFully: (line) => [
    line.group === undefined ? line.topic : `${line.topic}/${line.group}`,
    serializeSettings(line),
  ],
  async check(line) {
    const { topic, group, definitionRevision: _, createdAt, ...rest } = line.entry;
    const body = group === undefined ? { ...rest, createdAt } : rest;
    const operation = group === undefined ? "line-streams.put-topic" : "line-streams.put-group";
    await validate(client, line, { operation, body });
    if (group === undefined || adapterOptions.isBackup) return;
    const conflict = findConflict(await loadGroup(client, line.entry, adapterOptions), line.entry);
    if (conflict) throw new EntryRejectedError(line, `${conflict} Delete it first.`);
  },
  async write(lines) {
    // Write sequentially, because a group needs its topic to exist.
    for (const line of lines) {
      const rejection = await (line.entry.group === undefined ? putTopic : putGroup)(
        client,
        line.entry,
        adapterOptions,
      );
      if (rejection !== null) throw new EntryRejectedError(line, rejection);
    }
    return 0;
  },
});

/** Returns the lines for a topic and its groups, or no lines if the topic was deleted after it was listed. */
async function exportTopic(
  client: TargetClient,
  topic: string,
  { log }: AdapterOptions,
): Promise<string[]> {
  const path = { topic };
  const stored = await client.request("GET /line-streams/topics/{topic}", { path });
  const stats = await client.request("GET /line-streams/topics/{topic}/stats", { path });
  if (getRejection(stored.error ?? stats.error) !== null) return [];
  const backlog = stats.data && describeBacklog(stats.data);
  if (backlog) log?.(`The messages of the topic ${topic} are not exported: ${backlog}.`);
  const { partitions, maxLength, isRetentionDefault } = stored.data ?? {};
  const retentionMs = isRetentionDefault ? null : stored.data?.retentionMs;
  const limits = { maxLength: maxLength ?? undefined, retentionMs: retentionMs ?? undefined };
  const lines = [
    JSON.stringify({ topic, partitions, ...limits, definitionRevision: revisionOf(stored.data) }),
  ];
  for (const { group } of stats.data?.groups ?? []) {
    const route = "GET /line-streams/topics/{topic}/groups/{group}";
    const { data, error } = await client.request(route, { path: { topic, group } });
    if (getRejection(error) !== null || data === undefined) continue;
    const createdAt = data.from === "latest" ? data.createdAt : undefined;
    lines.push(
      JSON.stringify({
        ...data,
        createdAt,
        definitionRevision: revisionOf(data),
        isOverridden: undefined,
      }),
    );
  }
  return lines;
}

/** An operator's change is exported without a revision, or the app's own definition would conflict with it once restored. */
function revisionOf(stored?: {
  readonly definitionRevision?: number;
  readonly isOverridden?: boolean;
}) {
  return stored?.isOverridden ? undefined : stored?.definitionRevision;
}

/** Summarizes the backlog, such as `2 waiting, 1 delayed`. Empty if the groups have processed all messages. */
function describeBacklog({ length, delayed, groups }: Stats): string {
  const backlogs = groups.map(({ lag, pending }) => lag + pending);
  const counts = {
    waiting: groups.length === 0 ? length : Math.max(...backlogs),
    delayed,
    "dead-lettered": groups.reduce((sum, { dead }) => sum + dead, 0),
  };
  const summary = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([state, count]) => `${count.toLocaleString("en-US")} ${state}`)
    .join(", ");
  const isExact = groups.every(({ lagIsExact }) => lagIsExact !== false);
  return isExact || summary === "" ? summary : `at least ${summary}`;
}

async function putTopic(
  client: TargetClient,
  line: DefinitionLine,
  adapterOptions: AdapterOptions,
) {
  const { isBackup, log } = adapterOptions;
  const { topic, definitionRevision, ...settings } = line;
  const path = { topic };
  const wanted = settings as TopicBody;
  const stored = getStored(
    await client.request("GET /line-streams/topics/{topic}", { path }),
    adapterOptions,
  );
  if (isBackup && hasNewerRevision(stored, line)) {
    log?.(`The topic ${topic} has a higher revision than in the backup, and keeps its settings.`);
    adapterOptions.onKept?.(1);
    return null;
  }
  // A publish may have created the topic already. Changing its partition count would reorder its messages.
  if (stored !== null && (wanted.partitions ?? stored.partitions) !== stored.partitions) {
    log?.(
      `The topic ${topic} exists with ${stored.partitions} partitions instead of ${wanted.partitions}, and keeps them.`,
    );
  }
  const body = { ...wanted, ...(stored && { partitions: stored.partitions }) };
  return await putDefinition(definitionRevision, (query) =>
    client.request("PUT /line-streams/topics/{topic}", { path, body, query }),
  );
}

const loadGroup = async (
  client: TargetClient,
  { topic, group = "" }: DefinitionLine,
  adapterOptions: AdapterOptions,
) =>
  getStored(
    await client.request("GET /line-streams/topics/{topic}/groups/{group}", {
      path: { topic, group },
    }),
    adapterOptions,
  );

const findConflict = (stored: object | null, wanted: DefinitionLine): string | null =>
  stored &&
  describeConflict(`The group ${wanted.topic}/${wanted.group}`, ["from"], { stored, wanted });

async function putGroup(
  client: TargetClient,
  line: DefinitionLine,
  adapterOptions: AdapterOptions,
) {
  const { isBackup, log } = adapterOptions;
  const stored = await loadGroup(client, line, adapterOptions);
  const conflict = findConflict(stored, line);
  if (conflict !== null) log?.(conflict);
  const isNewer = isBackup && hasNewerRevision(stored, line);
  if (isNewer) {
    adapterOptions.onKept?.(1);
    log?.(
      `The group ${line.topic}/${line.group} has a higher revision than in the backup, and keeps its settings.`,
    );
  }
  const {
    topic,
    group = "",
    definitionRevision,
    createdAt: _,
    isOverridden: __,
    ...settings
  } = (isNewer && stored) || line;
  const body = { ...settings, ...(stored && { from: stored.from }) } as unknown as GroupBody;
  // A line lacks `createdAt` if its backup does not record that, or if the exported group did not start from `latest`.
  // Unless the stored group may be the one that was exported, the group is then rewound to receive all of the topic's
  // messages.
  const mayBeExportedGroup = stored !== null && conflict === null;
  const createdAt =
    body.from === "latest" ? (line.createdAt ?? (mayBeExportedGroup ? null : 1)) : null;
  const rejection = await putDefinition(definitionRevision, (query) =>
    client.request("PUT /line-streams/topics/{topic}/groups/{group}", {
      path: { topic, group },
      body,
      query: { ...query, ...(createdAt !== null && { createdAt }) },
    }),
  );
  if (stored !== null && createdAt !== null && stored.createdAt > createdAt) {
    log?.(
      `The group ${topic}/${group} was recreated after the backup. It receives the messages that it missed, and later ones are redelivered.`,
    );
  }
  return rejection;
}
