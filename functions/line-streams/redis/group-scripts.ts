import type { Expired } from "../../../shared/kernel/attempts.ts";
import {
  parseGroup,
  type StoredGroup,
  storedGroup,
} from "../../../shared/protocols/line-streams/group-config.ts";
import { trimmingSource } from "../../../shared/protocols/line-streams/script-parts.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../../shared/redis/cached-config.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { withReplacements } from "../../../shared/redis/replacements.ts";
import { integer, list, text } from "../../../shared/redis/reply.ts";
import { defineScript, joinedSource } from "../../../shared/redis/script.ts";
import definitionSource from "./definition.lua";
import appendDueSource from "./delayed/append-due.lua";
import deleteSource from "./delete-group.lua";
import deliveriesSource from "./deliveries.lua";
import listsSource from "./group-lists.lua";
import inheritSource from "./inherit.lua";
import putSource from "./put-group.lua";
import removeIdleSource from "./remove-idle-consumers.lua";
import retireSource from "./retire-group.lua";

/** `keep` leaves an existing group unchanged. `own` is for a push consumer, whose settings apply whatever the revision. */
export type PutGroupMode = "change" | "keep" | "own";

/** Creates a group, or changes its settings. */
export const runPutGroup = defineScript<
  [
    operation: string,
    topic: string,
    group: string,
    delayed: string,
    messages: string,
    ...streams: string[],
  ],
  [
    topic: string,
    name: string,
    revision: string,
    partitions: number,
    definition: string,
    behind: string,
    expiresAtMs: number,
    resultUntilMs: number,
    groupsMax: number,
    definitionRevision: number | "",
    sinceMs: number,
    mode: PutGroupMode,
    mayEndEarly: number,
    heir: string,
    rereads: number,
    ...predecessors: string[],
  ],
  | {
      readonly kind: "created" | "changed" | "unchanged" | "differs";
      /** How many times in a row this declaration and the one that it has replaced have alternated. */
      readonly replacements?: number;
      readonly group: StoredGroup;
      readonly hasInheritedPause?: boolean;
    }
  | { readonly kind: "too_many_groups" }
  | { readonly kind: "cut_short" }
  | StaleConfig
  | Expired
>(
  withClock(
    withReplacements(
      trimmingSource(
        appendDueSource,
        definitionSource,
        deliveriesSource,
        inheritSource,
        listsSource,
        putSource,
      ),
    ),
  ),
  (reply) => {
    const [kind, definitionRevision, replacements, hasInheritedPause, config] = list(reply);
    switch (kind) {
      case "too_many":
        return { kind: "too_many_groups" };
      case "cut_short":
        return { kind };
      case "created":
      case "changed":
      case "unchanged":
      case "differs":
        return {
          kind,
          group: storedGroup(parseGroup(text(config)), integer(definitionRevision)),
          ...(integer(replacements) > 0 && { replacements: integer(replacements) }),
          ...(integer(hasInheritedPause) === 1 && { hasInheritedPause: true }),
        };
      default:
        return decodeStaleOrExpired(reply);
    }
  },
);

/** Retires a group that has successors. */
export const runRetireGroup = defineScript<
  [operation: string, topic: string, group: string, ...rest: string[]],
  [
    group: string,
    name: string,
    expiresAtMs: number,
    resultUntilMs: number,
    consumer: string,
    ...successors: string[],
  ],
  { readonly kind: "retired" | "needed" } | StaleConfig | Expired
>(withClock(joinedSource(listsSource, retireSource)), (reply) => {
  const [kind] = list(reply);
  return kind === "retired" || kind === "needed" ? { kind } : decodeStaleOrExpired(reply);
});

/** Removes consumers that hold no message. */
export const runRemoveIdle = defineScript<
  [group: string, ...streams: string[]],
  [group: string, name: string, consumersMax: number, places: number],
  { readonly kind: "places"; readonly free: number } | StaleConfig | Expired
>(removeIdleSource, (reply) => {
  const [kind, free] = list(reply);
  return kind === "places" ? { kind, free: integer(free) } : decodeStaleOrExpired(reply);
});

/** Deletes a group with its pending messages and dead letters. */
export const runDeleteGroup = defineScript<
  [operation: string, topic: string, group: string, ...rest: string[]],
  [group: string, name: string, expiresAtMs: number, resultUntilMs: number],
  { readonly kind: "deleted" } | StaleConfig | Expired
>(withClock(joinedSource(listsSource, deleteSource)), (reply) => {
  const [kind] = list(reply);
  return kind === "deleted" ? { kind } : decodeStaleOrExpired(reply);
});
