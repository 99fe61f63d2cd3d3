import { toClassName } from "../../shared/config/exported-objects.ts";
import type { SettingError } from "../../shared/config/read-binding.ts";
import { BrandedError } from "../../shared/kernel/isolate-wide.ts";
import { type Problem, problemParts } from "./problem-reply.ts";

/**
 * Thrown when a binding is missing or malformed. The message names the binding, the rule and the fix. It never includes
 * the value, because callers and the log see it.
 *
 * If an app has no `onError` of its own, Hono responds with `getResponse()`.
 */
export class NotConfigured extends BrandedError {
  protected static override readonly brand = "NotConfigured@1";
  override readonly name = "NotConfigured";

  /** The secret or variable that is not set, if that is the cause. */
  readonly #missingSetting: string | null;

  /**
   * @param fault the faulty setting, or the complete message
   * @param alternative another way to fix it, as a sentence
   */
  constructor(fault: SettingError | string, alternative?: string) {
    const message = typeof fault === "string" ? fault : withRemedy(fault);
    super(alternative === undefined ? message : `${message} ${alternative}`);
    this.#missingSetting = typeof fault !== "string" && fault.kind === "unset" ? fault.name : null;
  }

  get problem(): Problem {
    const missingSetting = this.#missingSetting;
    return {
      status: 503,
      // @error not_configured: A secret, variable or Durable Object is missing or malformed, or the pattern was not
      //   passed to `patternsOf`. Add or correct what `detail` names, then deploy.
      code: "not_configured",
      title: "Not configured",
      detail: this.message,
      retryable: false,
      retryAfterMs: 60_000,
      ...(missingSetting === null ? {} : { members: { missingSetting } }),
    };
  }

  getResponse(): Response {
    const { body, headers } = problemParts(this.problem);
    return new Response(body, { status: this.problem.status, headers });
  }
}

/** The settings that the `dev` command provides, each with the command-line option that it needs to do so. */
const DEV_OPTIONS: Readonly<Record<string, string>> = {
  UPSTASH_REDIS_REST_URL: " --with redis",
  DATABASE_URL: " --with postgres",
  API_KEYS: "",
  SESSION_SECRETS: "",
};

const MOUNT_ADVICE =
  "List each pattern that you use in your tooling mount, or backups will miss its data.";

/** Adds instructions for an unset setting. The message for a malformed setting already states the rule. */
function withRemedy({ kind, name, sentence }: SettingError): string {
  if (kind === "malformed") return sentence;
  const option = DEV_OPTIONS[name];
  const localAdvice =
    option === undefined
      ? "and for `wrangler dev` in .dev.vars."
      : `or for local development run \`npx edge-kv-patterns dev${option}\`, which provides it. In a clone of edge-kv-patterns, run \`npm start\` instead.`;
  // A missing database usually means that the app has just started to use another pattern.
  const mountAdvice = option ? ` ${MOUNT_ADVICE}` : "";
  return `${sentence} Set it with \`npx wrangler secret put ${name}\` (for a named environment, add --env; for Previews, \`npx wrangler preview base-config secret put ${name}\`), ${localAdvice} With cf, declare it in cloudflare.config.ts as bindings.secret(), and set it with \`npx cf workers secrets update ${name} --worker YOUR-WORKER --type secret_text\`.${mountAdvice}`;
}

/** The message for a Durable Object class that the Worker does not have. */
export function notBoundMessage(binding: string): string {
  if (!("WebSocketPair" in globalThis)) {
    return `${binding} is not bound, because this code runs in Node, as under vite dev or next dev, and Durable Objects run only in a Worker. Start the dev server with \`npx edge-kv-patterns dev -- vite dev\` (or your own command), which runs the Worker beside it. If you did, \`npx edge-kv-patterns doctor\` shows what the Worker lacks. In a test, use edge-kv-patterns/testing.`;
  }
  const className = toClassName(binding);
  return `${binding} is not bound. Export ${className} from the Worker, and add to exports in wrangler.jsonc (compatibility_date 2025-11-17 or later):
"${className}": { "type": "durable-object", "storage": "sqlite" }
In wrangler.toml, put these two settings under [exports.${className}].
If the file has migrations, add one with ${className} in new_sqlite_classes instead.
With cf, add to worker.exports in cloudflare.config.ts instead: ${className}: exports.durableObject({ storage: "sqlite" })
If another Worker of this app already has the class, bind it with script_name instead, or each gets its own data: see docs/guides/several-workers.md.
${MOUNT_ADVICE}`;
}
