/** @module The contract between the tooling mount in a user's Worker and the commands that use it. */
import type { KeyScope } from "./config/scopes-and-tenants.ts";
import type { PatternId } from "./patterns.ts";

/** The path at which commands look for the mount when they are given only the Worker's URL. */
export const TOOLING_PATH = "/_kv";

/** The route, below the mount's path, that returns the `Manifest`. */
export const MANIFEST_PATH = "/tooling";

/** Describes the patterns that a mount serves, and the permissions of the caller's API key. */
export interface Manifest {
  readonly patterns: readonly PatternId[];
  /** The version of this package that the Worker has bundled. */
  readonly version: string;
  readonly instance: string;
  readonly tenant: string;
  readonly scopes: readonly KeyScope[];
  /** False only if the database is not set. A malformed secret counts as set, so that its errors are reported. */
  readonly databases: { readonly redis: boolean; readonly postgres: boolean };
}

/**
 * Marks a console's request. An operator may open a pattern that the deployment does not use, so a setting that only this
 * request misses raises no alert.
 */
export const CONSOLE_HEADER = "Kv-Console";

/** Lists the API key's scopes, separated by spaces, in the response to a console's request, even if that is a 403. */
export const SCOPES_HEADER = "Kv-Scopes";

/** Says that the reader of a store's snapshot keeps its timers. The `export` command of 0.17.0 would drop them. */
export const TIMERS_HEADER = "Kv-Keeps-Timers";

/** The path under which the `console` command's server proxies the page's API calls. */
export const CONSOLE_API_PATH = "/api";

/** The path at which the `console` command's server returns the `ConsoleTarget`. */
export const CONSOLE_TARGET_PATH = "/target";

/** The information about the Worker that is exposed to the console's page. It never includes the API key. */
export interface ConsoleTarget {
  readonly url: string;
  readonly patterns: readonly PatternId[];
  /** Null for the full service. */
  readonly mount: Manifest | null;
  /** The value of `--tenant`, or else the API key's tenant. Null if the service does not reveal it to this key. */
  readonly tenant: string | null;
  /** The API key's scopes. Null if the service does not report them. */
  readonly scopes: readonly string[] | null;
  /** Whether the key explicitly has `operator`, and `--tenant` was not given. */
  readonly canSwitchTenants: boolean;
}

/** The path at which the `console` command's server returns the firing alerts, or null without `monitoring()`. */
export const CONSOLE_ALERTS_PATH = "/alerts";

export interface ConsoleAlert {
  readonly cause: string;
  readonly detail: string;
  /** The consumer groups that raise it. Absent if `/metrics` could not be read. */
  readonly groups?: readonly AlertingGroup[] | undefined;
}

export type AlertingGroup = Readonly<Record<"tenant" | "topic" | "group", string>>;
