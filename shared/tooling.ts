/** @module The contract between the tooling mount in a user's Worker and the commands that use it. */
import type { KeyScope } from "./config/scopes-and-tenants.ts";
import type { PatternId } from "./patterns.ts";

/** Where commands look for the mount when they are given only the Worker's URL. */
export const TOOLING_PATH = "/_kv";

/** The route, below the mount's path, that returns the `Manifest`. */
export const MANIFEST_PATH = "/tooling";

/** What a mount serves, and what the caller's API key may do there. */
export interface Manifest {
  readonly patterns: readonly PatternId[];
  /** Of this package, as the Worker has bundled it. */
  readonly version: string;
  readonly instance: string;
  readonly tenant: string;
  readonly scopes: readonly KeyScope[];
  /** False only if the database is not set. A malformed secret counts as set, so that its errors are reported. */
  readonly databases: { readonly redis: boolean; readonly postgres: boolean };
}

/** Where the server of the `console` command forwards its page's API calls. */
export const CONSOLE_API_PATH = "/api";

/** Where that server returns the `ConsoleTarget`. */
export const CONSOLE_TARGET_PATH = "/target";

/** What the console's page may know about the Worker. It never includes the API key. */
export interface ConsoleTarget {
  readonly url: string;
  readonly patterns: readonly PatternId[];
  /** Null for the full service. */
  readonly mount: Manifest | null;
}
