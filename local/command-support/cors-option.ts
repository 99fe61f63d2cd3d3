/** @module The `--cors` option of the commands that run the Worker: which origins may call it. */
import { isOrigin, LOCALHOST, parseOrigins } from "../../shared/config/origins.ts";
import type { OptionSpec } from "./command-line.ts";

const EXAMPLE = "http://localhost:3000";

/** Read its value with `parseOrigins`. */
export const CORS_OPTION = {
  kind: "text",
  value: "ORIGINS",
  default: LOCALHOST,
  help: `origins that browsers may call from, comma-separated, such as ${EXAMPLE}; localhost matches any port`,
  problem: corsProblem,
} as const satisfies OptionSpec;

/** Returns an error message for an invalid value, or null. */
export function corsProblem(value: string): string | null {
  const origins = parseOrigins(value);
  if (origins.length === 0) return `must be an origin, such as ${EXAMPLE}.`;
  const invalidOrigin = origins.find((origin) => !isOrigin(origin));
  if (invalidOrigin === undefined) return null;
  if (invalidOrigin.includes("*"))
    return `must list each origin, such as ${EXAMPLE}: * is not allowed with session cookies.`;
  return `must be a list of origins. Write ${suggestOrigin(invalidOrigin)} instead of ${invalidOrigin}.`;
}

function suggestOrigin(text: string): string {
  const address = /^\d+$/.test(text) ? `localhost:${text}` : text;
  const url = address.includes("://") ? address : `http://${address}`;
  const origin = URL.canParse(url) ? new URL(url).origin : "null";
  return origin === "null" ? EXAMPLE : origin;
}
