/**
 * @module
 * Alerts: conditions that cause errors for users and need an operator to resolve. The table of their causes in
 * `docs/on-call.md` is generated from the comments here and in `failure-cause.ts`.
 */
import type { Config } from "../../shared/config/config.ts";
import type {
  HealthSnapshot,
  OngoingFailure,
  WatchedGroup,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { DependencyState } from "./probe.ts";

export interface Alert {
  readonly cause: string;
  /** Publicly readable, so it must not reveal tenants or their data. */
  readonly detail: string;
  /** With `wrong_secret`: a setting that is not set although its counterpart is. */
  readonly missingSetting?: string | undefined;
  /** Labels for `/metrics`. */
  readonly labels: Readonly<Record<string, string>>;
}

/** The hub's view of the deployment, updated by the probes that were due. */
export interface Findings
  extends Omit<HealthSnapshot, "gauges" | "marker" | "survey" | "deadLetters"> {
  readonly withDeadLetters: readonly WatchedGroup[];
}

/**
 * A store that failed a request this long ago and still fails its probe raises an alert, even if there has been no
 * request since.
 */
const CONFIRM_AFTER_MS = 30_000;

const CAUSE_DETAILS: Readonly<Record<string, string>> = {
  outbox_stalled:
    "Messages of a store's batches have waited five minutes for their topic, or an unfinished import holds its timers. They are not lost. The Worker's log names the store, and the store's stats say why.",
  usage_error:
    "The library throws for a mistake in the app's code or configuration. Search the Worker's log for usage_error.",
};

// @alert wrong_secret, not_configured: A feature fails: a secret, variable or Durable Object is missing or malformed |
//   The response's `configuration`, or the log, names it. Run `npx wrangler secret put NAME`, correct the variable or
//   [declare the Durable Object](docs/add-to-your-worker.md#durable-objects), then deploy
// @alert usage_error: A route or handler fails: the library throws for a mistake in your code or configuration | Search
//   the log for `usage_error`, and make the change that it names. Roll back if it followed a deployment
// @alert redis_empty: Everyone is signed out, and boards are empty | [Restore the main
//   Redis](docs/recovery.md#the-main-redis-is-empty)
// @alert consumer_stopped: Jobs wait, because nobody polls their group | If `stats()` shows `isPauseInherited`,
//   [resume it](docs/guides/manage-queues.md#rename-or-remove-a-consumer). Send a message to [wake a handler or
//   webhook](docs/recovery.md#wake-consumers-after-a-restore). Restart any other consumer. If it is obsolete, run `kv
//   DELETE /line-streams/topics/TOPIC/groups/GROUP`
// @alert backlog_full: Sends fail, because a paused group has filled its topic | Resume it with `kv PUT
//   /line-streams/topics/TOPIC/groups/GROUP/paused -d '{"paused":false}'`, or [raise
//   `maxLength`](docs/guides/queues.md#set-a-retention)
// @alert dead_letters: A job has failed for good | Read `lastError` with `kv GET
//   /line-streams/topics/TOPIC/groups/GROUP/dead-letters`, and fix the cause. Then
//   [redrive](docs/guides/manage-queues.md#redrive-dead-letters) up to 1,000 with `kv POST
//   /line-streams/topics/TOPIC/groups/GROUP/dead-letters/redrive -d '{}'`, or delete one with `kv POST
//   /line-streams/topics/TOPIC/groups/GROUP/dead-letters/discard -d '{"ids":["ID"]}'`
// @alert outbox_stalled: Writes succeed, but their jobs and timers do not start | [Unblock the store's
//   messages](docs/recovery.md#a-stores-messages-are-stuck)
export function evaluateAlerts(
  config: Config,
  findings: Findings | null,
  dependencies: readonly DependencyState[],
): Alert[] {
  const { failing = [], stopped = [], isEmptied = false, withDeadLetters = [] } = findings ?? {};
  const isConfirmed = (failure: OngoingFailure) => {
    const down = dependencies.filter(
      ({ name, state }) => state === "down" && isSuspect(name, failure, config),
    );
    // The patterns with nodes tolerate the loss of one.
    return needsProbe(failure) && (down.length > 1 || down.some(({ name }) => !isNode(name)));
  };
  const alerts: Alert[] = [
    ...settingsAlerts(config),
    ...(isEmptied ? [dataLossAlert(config)] : []),
    ...failing
      .filter((failure) => failure.isAlarm || isConfirmed(failure))
      .map(({ pattern, cause }) => ({
        cause,
        detail:
          CAUSE_DETAILS[cause] ??
          `Requests to ${pattern} are failing. See the Worker's log for the errors.`,
        labels: { pattern },
      })),
    ...stopped.map(({ of, group }) => ({
      cause: "consumer_stopped",
      detail:
        "A consumer group has a backlog, but its consumers have stopped polling. Find the group in /metrics. If it has inherited the pause of a renamed handler, resume it. To wake a handler or webhook, send a message to its topic through the Worker that declares it. Restart any other consumer.",
      labels: { ...toLabels(of, "topic"), group },
    })),
    ...(findings?.blocking ?? []).map(({ of, group }) => ({
      cause: "backlog_full",
      detail:
        "Sends to a topic fail, because a paused consumer group has filled it. Find the group in /metrics, and resume it.",
      labels: { ...toLabels(of, "topic"), group },
    })),
    ...withDeadLetters.map(({ of, group }) => ({
      cause: "dead_letters",
      detail:
        "A consumer group has dead letters. Find the group in /metrics or the Worker's log, then redrive or discard them.",
      labels: { ...toLabels(of, "topic"), group },
    })),
  ];
  return [...new Map(alerts.map((alert) => [JSON.stringify(alert), alert])).values()];
}

/** Describes the bounds that hide or delay an alert. The text is public, so it names no tenant. */
export function listAlertLimits({
  unwatched,
  isBehind,
}: Pick<Findings, "unwatched" | "isBehind">): string[] {
  return [
    unwatched !== undefined &&
      "There are more consumer groups than the alert can watch, so it may miss a stopped consumer or dead letters. Delete the topics and groups that you no longer use.",
    isBehind &&
      "More consumer groups need a probe than one health check covers, so the alert for a stopped consumer or dead letters may be late. Run the check more often.",
  ].flatMap((sentence) => sentence || []);
}

/** Whether the failure becomes an alert if its store fails a probe now. */
export function needsProbe({ isAlarm, forMs }: OngoingFailure): boolean {
  return !isAlarm && forMs >= CONFIRM_AFTER_MS;
}

const NODE_PATTERNS = new Set(["coordinator-ring", "distributed-lock", "quorum-consistency"]);
/** Besides an unavailable store, these are how those patterns report nodes that do not respond. */
const NODE_CAUSES = new Set(["deadline", "no_leader", "too_few_nodes", "too_few_replicas"]);
const isNode = (name: string) => name.startsWith("node/");

/** Whether the dependency with this name may have caused the failure. */
export function isSuspect(
  name: string,
  { pattern, cause }: OngoingFailure,
  { redisNodes }: Config,
): boolean {
  if (NODE_PATTERNS.has(pattern) && NODE_CAUSES.has(cause)) {
    return redisNodes === null ? name === "redis" : isNode(name);
  }
  if (NODE_PATTERNS.has(pattern) && cause.endsWith("_unavailable")) {
    // Without REDIS_NODES, the nodes are in the main database. A lock's Durable Object waits for them.
    return isNode(name) || name === "redis";
  }
  if (name.endsWith("/primary")) {
    return pattern === "sharding-replica" && cause === "redis_unavailable";
  }
  if (cause === "invalidation_pending") return name === "redis";
  return cause === `${name}_unavailable` || cause === `${name}_refused`;
}

/** Converts `<tenant>/<name>` into metric labels. */
export function toLabels(path: string, kind: "topic" | "store"): Record<string, string> {
  const [tenant = "", name = ""] = path.split("/");
  return { tenant, [kind]: name };
}

/** The Redis key whose presence shows that the main database still has its data. */
export function markerKey({ instance }: Config): string {
  return `${instance}:health:marker`;
}

function dataLossAlert(config: Config): Alert {
  const detail = `The main Redis database has lost its data. Restore it from a backup, then clear this alert with the Redis command SET ${markerKey(config)} 1`;
  return { cause: "redis_empty", detail, labels: {} };
}

/**
 * One alert for all settings that are malformed, or set without their counterpart. An omitted setting is an error only when
 * a request needs it.
 */
function settingsAlerts({ faults, limitStore, lockStore, isWithoutRedis }: Config): Alert[] {
  const { redis, ...otherFaults } = faults;
  const invalid = [
    ...Object.values(otherFaults).filter((fault) => fault?.kind === "malformed"),
    isWithoutRedis ? null : redis,
    limitStore.kind === "malformed" ? limitStore : null,
    lockStore?.kind === "malformed" ? lockStore : null,
  ].flatMap((fault) => fault ?? []);
  if (invalid.length === 0) return [];
  const detail = invalid.map(({ sentence }) => sentence).join(" ");
  const missingSetting = invalid.find(({ kind }) => kind === "unset")?.name;
  return [{ cause: "wrong_secret", detail, missingSetting, labels: {} }];
}
