/**
 * @module
 * Exports and imports the topics of line-streams, each followed by its groups. Messages are not copied: let the
 * consumers finish them.
 *
 *     {"topic":"orders","partitions":4,"retentionMs":604800000,"definitionRevision":1}
 *     {"topic":"orders","group":"mails","from":"earliest","visibilityMs":60000,"maxDeliveries":5}
 *
 * A topic with neither a limit nor `isRetentionDefault` retains all messages, as those from before format 22 do.
 * `declared` has the settings that code has declared last. The others differ from them after an operator's change.
 * A group from `latest` also has its `createdAt`, because it must receive every message published since then.
 */

import { isDeepStrictEqual } from "node:util";
import * as z from "zod";
import type { Operations } from "../../../../shared/client/index.ts";
import { LENGTH_MAX } from "../../../../shared/protocols/line-streams/limits.ts";
import { hasLimits } from "../../../../shared/protocols/line-streams/topic-config.ts";
import {
  type AdapterOptions,
  describeConflict,
  EntryRejectedError,
  getRejection,
  getStored,
  isRedeclared,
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
    declared: z.looseObject({}).optional(),
    isRetentionDefault: z.boolean().optional(),
    createdAt: timestamp("createdAt"),
  },
  "the line must be a JSON object",
);

type DefinitionLine = z.infer<typeof lineSchema>;

/** Removes the fields that are not part of a request's body. */
function settingsOf(line: DefinitionLine): object {
  const { topic, group, definitionRevision, declared, isRetentionDefault, createdAt, ...rest } =
    line;
  const { isManaged, ...settings } = rest;
  return settings;
}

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
    const { group, createdAt } = line.entry;
    const rest = settingsOf(line.entry);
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
  if (stored.data === undefined) return [];
  const { partitions, isRetentionDefault, definitionRevision, declared } = stored.data;
  const limits = isRetentionDefault ? { isRetentionDefault } : toLimits(stored.data);
  const line = { topic, partitions, ...limits, definitionRevision };
  const lines = [JSON.stringify({ ...line, declared: declared && toLimits(declared) })];
  for (const { group, isReplaced } of stats.data?.groups ?? []) {
    if (isReplaced) continue;
    const route = "GET /line-streams/topics/{topic}/groups/{group}";
    const { data, error } = await client.request(route, { path: { topic, group } });
    if (getRejection(error) !== null || data === undefined) continue;
    const createdAt = data.from === "latest" ? data.createdAt : undefined;
    lines.push(JSON.stringify({ ...data, createdAt, isManaged: undefined }));
  }
  return lines;
}

const toLimits = (
  stored: Partial<Record<"maxLength" | "retentionMs", number | null | undefined>>,
) => ({
  maxLength: stored.maxLength ?? undefined,
  retentionMs: stored.retentionMs ?? undefined,
});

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
  const { topic } = line;
  const path = { topic };
  const wanted = settingsOf(line) as TopicBody;
  const stored = getStored(
    await client.request("GET /line-streams/topics/{topic}", { path }),
    adapterOptions,
  );
  const declared = stored?.declared && toLimits(stored.declared);
  if (
    isBackup &&
    stored &&
    (stored.isManaged || isRedeclared({ ...stored, declared }, line, wanted))
  ) {
    if (
      !isDeepStrictEqual(toLimits(stored), toLimits(wanted)) &&
      !(stored.isRetentionDefault && line.isRetentionDefault)
    ) {
      log?.(`The topic ${topic} is defined in code, and keeps its settings.`);
      adapterOptions.onKept?.(1);
    }
    return null;
  }
  // In the form of the backup, which omits a limit that is not set.
  const live = stored && { ...stored, declared: declared && JSON.parse(JSON.stringify(declared)) };
  // A publish may have created the topic already. Changing its partition count would reorder its messages.
  if (stored !== null && (wanted.partitions ?? stored.partitions) !== stored.partitions) {
    log?.(
      `The topic ${topic} exists with ${stored.partitions} partitions instead of ${wanted.partitions}, and keeps them.`,
    );
  }
  const partitions = stored?.partitions ?? wanted.partitions;
  const retainsAll = !line.isRetentionDefault && !wanted.maxLength && !wanted.retentionMs;
  const put = (limits: object, query: { readonly revision?: number }) =>
    client.request("PUT /line-streams/topics/{topic}", {
      path,
      body: { ...limits, partitions },
      query: { ...query, ...(retainsAll && { retainAll: "true" }) },
    });
  if (!retainsAll || stored === null || !hasLimits(stored)) {
    const { data, error } = await putDefinition(line, live, wanted, put);
    // A send may have created the topic since it was read.
    if (!retainsAll || !data?.isRetentionDefault) return getRejection(error);
  }
  // Once a send has recreated the topic, only a `maxLength` turns off its default retention.
  const unlimited = { maxLength: LENGTH_MAX };
  const { error } = await putDefinition({ declared: {}, ...line }, live, unlimited, put);
  return getRejection(error);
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

const GROUP_SETTINGS = ["visibilityMs", "maxDeliveries", "ordered"] as const;

/** Leaves out `from`, which is no reason to keep a group's other settings. */
const toSettings = ({
  definitionRevision,
  declared,
}: Pick<DefinitionLine, "definitionRevision" | "declared">) => ({
  definitionRevision,
  declared: declared && Object.fromEntries(GROUP_SETTINGS.map((field) => [field, declared[field]])),
});

async function putGroup(
  client: TargetClient,
  line: DefinitionLine,
  adapterOptions: AdapterOptions,
) {
  const { isBackup, log } = adapterOptions;
  const stored = await loadGroup(client, line, adapterOptions);
  // A PUT would put the group of a renamed handler back into use.
  if (stored?.isReplaced) return null;
  const conflict = findConflict(stored, line);
  if (conflict !== null) log?.(conflict);
  const isKept =
    isBackup &&
    stored !== null &&
    (stored.isManaged || isRedeclared(toSettings(stored), toSettings(line), settingsOf(line)));
  if (isKept && GROUP_SETTINGS.some((field) => field in line && line[field] !== stored[field])) {
    adapterOptions.onKept?.(1);
    log?.(`The group ${line.topic}/${line.group} is defined in code, and keeps its settings.`);
  }
  const wanted = isKept ? stored : line;
  const { topic, group = "" } = wanted;
  const toBody = (settings: object) =>
    ({ ...settings, ...(stored && { from: stored.from }) }) as GroupBody;
  const body = toBody(settingsOf(wanted));
  // A line lacks `createdAt` if its backup does not record that, or if the exported group did not start from `latest`.
  // Unless the stored group may be the one that was exported, the group is then rewound to receive all of the topic's
  // messages.
  const mayBeExportedGroup = stored !== null && conflict === null;
  const createdAt =
    body.from === "latest" ? (line.createdAt ?? (mayBeExportedGroup ? null : 1)) : null;
  const { error } = await putDefinition(wanted, stored, body, (settings, query) =>
    client.request("PUT /line-streams/topics/{topic}/groups/{group}", {
      path: { topic, group },
      body: toBody(settings),
      query: {
        ...query,
        ...(stored === null && { restore: "true" }),
        ...(createdAt !== null && { createdAt }),
      },
    }),
  );
  if (stored !== null && createdAt !== null && stored.createdAt > createdAt) {
    log?.(
      `The group ${topic}/${group} was recreated after the backup. It receives the messages that it missed, and later ones are redelivered.`,
    );
  }
  return getRejection(error);
}
