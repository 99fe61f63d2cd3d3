/**
 * @module
 * Alerts: conditions in which users get errors that need an operator to resolve. `docs/on-call.md` explains each
 * cause.
 */
import type { Config } from "../../shared/config/config.ts";
import type { Failing, Watched } from "../../shared/protocols/metrics/health-signals.ts";
import type { DependencyState } from "./probe.ts";

export interface Alarm {
  readonly cause: string;
  /** Anybody may read it, so it names no tenant and nothing of one. */
  readonly detail: string;
  /** For `/metrics`. */
  readonly labels: Readonly<Record<string, string>>;
}

/** A store that has failed a request so long ago and still does not answer is an alarm, also if nobody has tried again. */
const CONFIRMED_MS = 30_000;

export function alarmsOf(
  config: Config,
  watched: Pick<Watched, "failing" | "stopped" | "isEmptied"> | null,
  dependencies: readonly DependencyState[],
): Alarm[] {
  const { failing = [], stopped = [], isEmptied = false } = watched ?? {};
  const isConfirmed = (one: Failing) =>
    needsProof(one) &&
    dependencies.some(({ name, state }) => state === "down" && isSuspect(name, one));
  const wrong = wrongSettings(config).join(" ");
  const alarms: Alarm[] = [
    ...(wrong === "" ? [] : [{ cause: "wrong_secret", detail: wrong, labels: {} }]),
    ...(isEmptied ? [emptied(config)] : []),
    ...failing
      .filter((one) => one.isAlarm || isConfirmed(one))
      .map(({ pattern, cause }) => ({
        cause,
        detail: `Requests to ${pattern} are failing. See the Worker's log for the errors.`,
        labels: { pattern },
      })),
    ...stopped.map(({ of, group }) => ({
      cause: "consumer_stopped",
      detail:
        "A consumer group has a backlog, but its consumers have stopped polling. Find the group in /metrics, and restart its consumers.",
      labels: { ...labelsOf(of, "topic"), group },
    })),
  ];
  return [...new Map(alarms.map((one) => [JSON.stringify(one), one])).values()];
}

/** Whether it becomes an alarm if its store does not answer now. */
export function needsProof({ isAlarm, forMs }: Failing): boolean {
  return !isAlarm && forMs >= CONFIRMED_MS;
}

/** Whether the dependency with this name may have caused the failure. */
export function isSuspect(name: string, { pattern, cause }: Failing): boolean {
  if (name.endsWith("/primary")) {
    return pattern === "sharding-replica" && cause === "redis_unavailable";
  }
  return cause === `${name}_unavailable` || cause === `${name}_refused`;
}

/** `<tenant>/<name>` as labels. */
export function labelsOf(place: string, kind: "topic" | "store"): Record<string, string> {
  const [tenant = "", name = ""] = place.split("/");
  return { tenant, [kind]: name };
}

/** The key that shows that the main Redis still has its data. */
export function markerOf({ instance }: Config): string {
  return `${instance}:health:marker`;
}

function emptied(config: Config): Alarm {
  const detail = `The main Redis database has lost its data. Restore it from a backup, then clear this alert with the Redis command SET ${markerOf(config)} 1`;
  return { cause: "redis_empty", detail, labels: {} };
}

/** Those that are malformed, or half of a pair. One that is left out is wrong only when a request needs it. */
function wrongSettings({ faults, limitStore, lockStore, isWithoutRedis }: Config): string[] {
  const { redis, ...others } = faults;
  return [
    ...Object.values(others).filter((fault) => fault?.kind === "malformed"),
    isWithoutRedis ? null : redis,
    limitStore.kind === "malformed" ? limitStore : null,
    lockStore?.kind === "malformed" ? lockStore : null,
  ].flatMap((fault) => fault?.sentence ?? []);
}
