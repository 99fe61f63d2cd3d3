/**
 * @module
 * Generates the value of a secret: `node local/make-secret.ts API_KEYS | npx wrangler secret put API_KEYS`. The
 * value goes to stdout. The API key itself goes to stderr and is not stored anywhere, since the value holds only its
 * hash. A piped value is also shown on stderr, because Cloudflare never shows it again and the next change needs it.
 * A signing secret is shown only on a terminal, so that it stays out of CI logs.
 */
import { createHash, randomBytes } from "node:crypto";
import {
  hasMixedScopes,
  isKeyScope,
  MAIN_TENANT,
  SCOPES,
  SCOPES_DEFAULT,
  TENANT_SCOPES,
} from "../shared/config/scopes-and-tenants.ts";
import { PATTERNS } from "../shared/patterns.ts";
import { readCommandLine } from "./command-support/command-line.ts";
import { commandText } from "./command-support/install-location.ts";

const SECRET_BYTES = 32;
const NAMES = ["API_KEYS", "SESSION_SECRETS"];
const PATTERN_IDS: readonly string[] = PATTERNS.map(({ id }) => id);

const { options, operands, given } = readCommandLine({
  usage: commandText("make-secret"),
  summary: "Generates a value for one of the Worker's secrets. Pipe it into wrangler secret put.",
  options: {
    id: { kind: "text", value: "ID", default: "first", help: "the API key's name in logs" },
    tenant: {
      kind: "text",
      value: "TENANT",
      default: MAIN_TENANT,
      help: "tenant whose data the API key can access",
    },
    scopes: {
      kind: "text",
      value: "LIST",
      isList: true,
      default: SCOPES_DEFAULT.join(),
      help: `what the API key may do: any of ${SCOPES.join(", ")}`,
    },
    patterns: {
      kind: "text",
      value: "A,B",
      isList: true,
      help: "restrict the API key to these patterns, for example for use in a browser (default: all)",
      problem: (list) =>
        list.split(",").every((id) => PATTERN_IDS.includes(id))
          ? null
          : `must be one or more of ${PATTERN_IDS.join(", ")}`,
    },
  },
  operands: { name: "NAME", help: NAMES.join(" or ") },
});
const name = operands.length === 1 ? operands[0] : undefined;
const listed = options.scopes.split(",");
const patterns = options.patterns?.split(",") ?? null;
const scopes = patterns?.flatMap((id) => listed.map((scope) => `${id}:${scope}`)) ?? listed;
const problem = scopesProblem();
if (problem !== null) {
  process.stderr.write(`${problem}\n`);
  process.exitCode = 2;
} else if (name === "API_KEYS") {
  const key = `ekv_${randomBytes(SECRET_BYTES).toString("base64url")}`;
  const sha256 = createHash("sha256").update(key).digest("hex");
  const { id, tenant } = options;
  printValue([{ id, sha256, tenant, scopes }], "to add or rotate a key");
  process.stderr.write(`Your API key (save it now: it is not shown again): ${key}\n`);
} else if (name === "SESSION_SECRETS") {
  for (const option of given) process.stderr.write(`--${option} only applies to API_KEYS.\n`);
  const kid = `k${randomBytes(4).toString("hex")}`;
  const secret = randomBytes(SECRET_BYTES).toString("base64url");
  printValue({ [kid]: secret }, "to rotate it without signing everyone out");
} else {
  process.stderr.write(`Specify one secret to generate: ${NAMES.join(" or ")}\n`);
  process.exitCode = 2;
}

function printValue(value: object, purpose: string): void {
  const line = `${JSON.stringify(value)}\n`;
  const advice = `Save this value of ${name}. You need it ${purpose}, and Cloudflare never shows it again:\n`;
  if (process.stdout.isTTY) process.stderr.write(advice);
  else if (process.stderr.isTTY || name === "API_KEYS") process.stderr.write(advice + line);
  else
    process.stderr.write(`${name} was written only to stdout. Save it: you need it ${purpose}.\n`);
  process.stdout.write(line);
}

function scopesProblem(): string | null {
  const unknown = listed.find((scope) => !isKeyScope(scope));
  if (unknown !== undefined) {
    return `There is no scope "${unknown}". Choose from ${SCOPES.join(", ")}.`;
  }
  if (!scopes.every(isKeyScope)) {
    return `With --patterns, choose the scopes from ${TENANT_SCOPES.join(", ")}.`;
  }
  return hasMixedScopes(scopes)
    ? "Either all of a key's scopes name a pattern, or none does. Do not mix the two forms."
    : null;
}
