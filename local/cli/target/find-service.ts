/**
 * @module
 * Decides which service a command operates on. In a project with its own Worker, the default is never the local stack's
 * service: that is a separate instance, so the command would appear to succeed on the wrong data. This module has no
 * third-party imports.
 */
import { resolve } from "node:path";
import { commandText, DATA_DIR } from "../../command-support/install-location.ts";
import { readStack, type StackFile } from "../../stack/stack-file.ts";
import { hasApp, readApp } from "../dev/app-file.ts";
import { appDataDir, findConfig } from "../project/locate.ts";

/** The environment variable for the API key. Unlike `--key`, it keeps the key out of the process list. */
export const KEY_VARIABLE = "KV_KEY";

/** `--target` and `--key`, for every command that calls `findService`. */
export const TARGET_OPTIONS = {
  target: {
    kind: "text",
    value: "URL",
    help: "URL of your Worker or of the service (default: the app that dev is running, or else the local stack). Behind Cloudflare Access, set CLOUDFLARE_ACCESS_CLIENT_ID and CLOUDFLARE_ACCESS_CLIENT_SECRET",
  },
  key: {
    kind: "text",
    value: "KEY",
    help: `its API key (default: with --target, the environment variable ${KEY_VARIABLE}, and otherwise the key of the local app or stack)`,
  },
} as const;

export interface ServiceOptions {
  readonly target: string | null;
  readonly key: string | null;
  readonly data: string | null;
}

export interface FoundService {
  /** The URL, not yet validated. Pass it to `findTarget`. */
  readonly url: string;
  /** The API key, or an empty string if none was found. */
  readonly key: string;
  /** The local stack, if `url` is its service. */
  readonly stack: StackFile | null;
  /** Whether `url` is the local stack, or the app that dev is running. */
  readonly isLocal: boolean;
}

/** The message is written for the user. */
export class ServiceNotFoundError extends Error {
  override readonly name = "ServiceNotFoundError";
}

/**
 * Finds the service's URL and API key. `KV_KEY` usually belongs to a deployment, so it applies only with `--target`.
 *
 * @throws ServiceNotFoundError
 */
export function findService({ target, key, data }: ServiceOptions): FoundService {
  const app = readApp(appDataDir(data));
  const stack = readStack(resolve(data ?? DATA_DIR));
  if (target !== null) {
    const local = [app, stack].find((one) => one !== null && isSameServer(one.url, target));
    return {
      url: app !== null && local === app && new URL(target).pathname === "/" ? app.url : target,
      key: key ?? (process.env[KEY_VARIABLE] || local?.key) ?? "",
      stack: local === stack ? stack : null,
      isLocal: local !== undefined,
    };
  }
  if (app !== null) return { url: app.url, key: key ?? app.key, stack: null, isLocal: true };
  // The Worker may be in a subfolder, or be configured by a file with another name.
  if (findConfig() !== null || hasApp(appDataDir(data))) {
    const service =
      stack === null
        ? ""
        : ` The running stack's service has separate data: to use that, pass --target ${stack.url}`;
    throw new ServiceNotFoundError(
      `This project has its own Worker, which is not running under dev. Start it with ${commandText("dev")}, or pass its URL with --target.${service}`,
    );
  }
  if (stack !== null) return { url: stack.url, key: key ?? stack.key, stack, isLocal: true };
  throw new ServiceNotFoundError(
    `No local stack is running. Start one with ${commandText("start")}, or pass a service's URL with --target.`,
  );
}

function isSameServer(...urls: readonly [string, string]): boolean {
  const [first, second] = urls.map((url) =>
    URL.canParse(url) ? new URL(url).origin.replace("//localhost:", "//127.0.0.1:") : null,
  );
  return first === second;
}
