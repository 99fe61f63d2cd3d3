/**
 * @module
 * A group's configuration and its stored format.
 *
 *     1 <revision> <createdAtMs> <partitions> <from> <visibilityMs> <maxDeliveries> <ordered>
 *
 * The first number is the version of this format; `ordered` is 0 or 1. The topic's number of partitions is repeated
 * here, so that a poll needs only the configuration of its group.
 */
import { integer, MalformedReply } from "../../redis/reply.ts";

/** Maximum number of groups per topic. */
export const GROUPS_MAX = 32;

/** The settings that the caller chooses. */
export interface GroupDefinition {
  /**
   * The start position as given at creation: `earliest`, `latest`, a message id or a time
   * (`functions/line-streams/identifiers/start-position.ts`).
   */
  readonly from: string;
  readonly visibilityMs: number;
  readonly maxDeliveries: number;
  readonly ordered: boolean;
}

export interface Group extends GroupDefinition {
  /** A random id that changes each time the group is created. */
  readonly revision: string;
  readonly createdAtMs: number;
  readonly partitions: number;
  /** The configuration as stored in Redis. */
  readonly text: string;
}

export interface StoredGroup extends Group {
  /**
   * The highest revision that a caller has passed with a definition. Stored outside `text`.
   */
  readonly definitionRevision?: number;
}

const FORMAT_VERSION = "1";

export function encodeGroup(definition: GroupDefinition): string {
  const { from, visibilityMs, maxDeliveries, ordered } = definition;
  return [from, visibilityMs, maxDeliveries, ordered ? 1 : 0].join(" ");
}

export function decodeGroup(text: string): GroupDefinition {
  const [from, visibilityMs, maxDeliveries, ordered] = text.split(" ");
  if (!from) throw new MalformedReply();
  return {
    from,
    visibilityMs: integer(visibilityMs),
    maxDeliveries: integer(maxDeliveries),
    ordered: integer(ordered) === 1,
  };
}

/** @throws MalformedReply if the text is not a stored group configuration */
export function parseGroup(text: string): Group {
  const [format, revision, createdAt, partitions, ...definition] = text.split(" ");
  if (format !== FORMAT_VERSION || !revision) throw new MalformedReply();
  return {
    revision,
    createdAtMs: integer(createdAt),
    partitions: integer(partitions),
    ...decodeGroup(definition.join(" ")),
    text,
  };
}

/** @param definitionRevision 0 when there is none */
export function storedGroup(group: Group, definitionRevision: number): StoredGroup {
  return { ...group, ...(definitionRevision > 0 && { definitionRevision }) };
}

export interface Difference {
  readonly field: keyof GroupDefinition;
  /** The group's current value, as JSON. */
  readonly present: string;
}

/** Lists the fields in which the group differs from the requested definition. */
export function findDifferences(group: GroupDefinition, requested: GroupDefinition): Difference[] {
  const fields = ["from", "visibilityMs", "maxDeliveries", "ordered"] as const;
  return fields
    .filter((field) => group[field] !== requested[field])
    .map((field) => ({ field, present: JSON.stringify(group[field]) }));
}
