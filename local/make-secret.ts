/**
 * @module
 * Makes the value of a secret: `npx node local/make-secret.ts API_KEYS | npx wrangler secret put API_KEYS`. The value
 * goes to stdout. The API key itself goes to stderr and is stored nowhere: the value holds only its hash.
 */
import { createHash, randomBytes } from "node:crypto";
import {
  isKeyScope,
  isMixed,
  MAIN_TENANT,
  SCOPES,
  SCOPES_DEFAULT,
  TENANT_SCOPES,
} from "../shared/config/scopes-and-tenants.ts";
import { PATTERNS } from "../shared/patterns.ts";
import { readCommandLine } from "./command/command-line.ts";
import { commandText } from "./command/install-location.ts";

const SECRET_BYTES = 32;
const NAMES = ["API_KEYS", "SESSION_SECRETS"];
const PATTERN_IDS: readonly string[] = PATTERNS.map(({ id }) => id);

const { options, operands, given } = readCommandLine({
  usage: commandText("make-secret"),
  summary: "Prints a new value for a secret of the Worker, to be piped into wrangler secret put.",
  options: {
    id: { kind: "text", value: "ID", default: "first", help: "name of the API key in logs" },
    tenant: {
      kind: "text",
      value: "TENANT",
      default: MAIN_TENANT,
      help: "tenant whose data the API key can use",
    },
    scopes: {
      kind: "text",
      value: "LIST",
      default: SCOPES_DEFAULT.join(),
      help: `what the API key may do: any of ${SCOPES.join(", ")}`,
    },
    patterns: {
      kind: "text",
      value: "A,B",
      isList: true,
      help: "limit the API key to these patterns, as a key in a web page should be; without it, all",
      problem: (list) =>
        list.split(",").every((id) => PATTERN_IDS.includes(id))
          ? null
          : `must name some of ${PATTERN_IDS.join(", ")}`,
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
  process.stderr.write(`Your API key (keep it: it is not shown again): ${key}\n`);
  process.stdout.write(`${JSON.stringify([{ id, sha256, tenant, scopes }])}\n`);
} else if (name === "SESSION_SECRETS") {
  for (const option of given) process.stderr.write(`--${option} only applies to API_KEYS.\n`);
  const kid = `k${randomBytes(4).toString("hex")}`;
  process.stdout.write(
    `${JSON.stringify({ [kid]: randomBytes(SECRET_BYTES).toString("base64url") })}\n`,
  );
} else {
  process.stderr.write(`Name one secret to make: ${NAMES.join(" or ")}\n`);
  process.exitCode = 2;
}

function scopesProblem(): string | null {
  const unknown = listed.find((scope) => !isKeyScope(scope));
  if (unknown !== undefined) {
    return `There is no scope "${unknown}". Choose from ${SCOPES.join(", ")}.`;
  }
  if (!scopes.every(isKeyScope)) {
    return `With --patterns, choose the scopes from ${TENANT_SCOPES.join(", ")}.`;
  }
  return isMixed(scopes) ? "Either all scopes of a key name a pattern, or none does." : null;
}
