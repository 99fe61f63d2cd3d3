/** @module The command that serves the app: how it is started, and how its URL is found in its output. */
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";

export interface AppCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly isWrangler: boolean;
}

/**
 * Wrangler runs on this process's Node, which is new enough for it even if the user's is not.
 *
 * @param typed the arguments after `--`: a command, options for `wrangler dev`, or nothing
 * @throws Error with a message for the user
 */
export function appCommand(typed: readonly string[], port: number | null): AppCommand {
  const isOptions = typed[0]?.startsWith("-") ?? true;
  const [program = "", ...args] = isOptions ? ["wrangler", "dev", ...typed] : typed;
  if (program !== "wrangler") return { program, args, isWrangler: false };
  const addsPort = port !== null && optionOf(args, "--port") === undefined;
  return {
    program: process.execPath,
    args: [wranglerScript(), ...args, ...(addsPort ? ["--port", String(port)] : [])],
    isWrangler: true,
  };
}

function wranglerScript(): string {
  try {
    const manifest = createRequire(join(process.cwd(), "package.json")).resolve(
      "wrangler/package.json",
    );
    return join(dirname(manifest), "bin", "wrangler.js");
  } catch {
    throw new Error(
      `Wrangler is not installed in ${basename(process.cwd())}. Run npm install, or add it with: npm install --save-dev wrangler`,
    );
  }
}

/** The value of an option, written as `--name value` or `--name=value`. */
export function optionOf(args: readonly string[], ...names: readonly string[]): string | undefined {
  const index = args.findLastIndex((one) => names.includes(one.replace(/=.*/s, "")));
  if (index === -1) return undefined;
  return /=(.*)/s.exec(args[index] ?? "")?.[1] ?? args[index + 1];
}

/** The environment of the Wrangler configuration that these arguments select. */
export function environmentOf(args: readonly string[]): string | undefined {
  return (optionOf(args, "--env", "-e") ?? process.env["CLOUDFLARE_ENV"]) || undefined;
}

/** Wrangler's "Ready on", the "Local:" of Vite, Next.js and Astro, and the usual wording of other servers. */
const ANNOUNCEMENTS = [
  /\b(?:Ready on|Local:?)\s+(https?:\/\/[^\s/]+)/,
  /\b(?:ready|listening|running|serving|started)\b.*?(https?:\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):\d+)/i,
];
const LINE_MAX_CHARS = 4096;

/** Returns a function that takes the command's output, and calls `onUrl` with the first origin that it announces. */
export function urlWatcher(onUrl: (origin: string) => void): (output: string) => void {
  let unfinished = "";
  let isFound = false;
  return (output) => {
    if (isFound) return;
    const lines = (unfinished + output).split("\n");
    unfinished = (lines.pop() ?? "").slice(-LINE_MAX_CHARS);
    const url = lines
      .map(stripVTControlCharacters)
      .flatMap((line) => ANNOUNCEMENTS.flatMap((form) => form.exec(line)?.[1] ?? []))
      .find((one) => URL.canParse(one));
    if (url === undefined) return;
    isFound = true;
    onUrl(url.replace(/\/\/(?:0\.0\.0\.0|\[::\])/, "//localhost"));
  };
}
