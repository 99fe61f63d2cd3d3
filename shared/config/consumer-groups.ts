import { isolateWide } from "../kernel/isolate-wide.ts";

/**
 * The names of the groups that the Worker's code consumes, by topic, shared with senders in every copy of the package. A
 * handler is called only by the copy that declared it.
 */
export const declaredGroups: Map<string, readonly string[]> = /* @__PURE__ */ isolateWide(
  "consumer-groups@1",
  () => new Map<string, readonly string[]>(),
);

/** The number of partitions that the Worker's code declares beside those groups, by topic. */
export const declaredPartitions: Map<string, number | undefined> = /* @__PURE__ */ isolateWide(
  "topic-partitions@1",
  () => new Map<string, number | undefined>(),
);
