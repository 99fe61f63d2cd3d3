/**
 * @module
 * The errors of this service's endpoints. Every error passes through here, so that each has a `code`, each failed write
 * has an `outcome`, and none exposes a stack, a command or a value.
 */
import type { Outcome, UpstreamError } from "../../../shared/kernel/errors.ts";
import { isInstanceOf } from "../../../shared/kernel/isolate-wide.ts";
import type { Deps } from "../../runtime/deps.ts";
import type { Problem } from "../../runtime/problem-reply.ts";
import { isMajorityDown, isMajorityUsedUp, rejectedTokens } from "../../runtime/rejected-tokens.ts";
import { KNOWN_OUTAGE, STORE_LIMITS, WRONG_TOKEN } from "./store-limits.ts";

/** An error reply. It is a class so that `instanceof` can distinguish it from any successful result. */
export class ErrorReply {
  static readonly brand = "Refusal@1";

  /**
   * Checks the brand instead of the prototype, because `patternsOf` may be given a pattern from another copy of the
   * package.
   */
  static [Symbol.hasInstance](value: unknown): boolean {
    return isInstanceOf(ErrorReply, value);
  }

  readonly kind = "problem";
  readonly problem: Problem;
  readonly status: Problem["status"];
  readonly code: string;
  readonly headers: Problem["headers"];
  /** The store's error, for the alert and the log, if the handler did not throw it. */
  readonly cause: UpstreamError | undefined;

  constructor(problem: Problem, cause?: UpstreamError) {
    this.problem = problem;
    this.cause = cause;
    this.status = problem.status;
    this.code = problem.code;
    this.headers = problem.headers;
  }
}

/** The call that is being rejected. */
interface RejectedCall {
  readonly deps: Deps;
  readonly spec: { readonly mutates: boolean } | undefined;
  readonly principal?: { readonly tenant: string };
}

/**
 * Adds call-specific details to a problem. Only a mutating call has an `outcome`, which defaults to `not_applied` for a
 * conflict and `unknown` for a server error.
 */
export function completeProblem({ problem }: ErrorReply, call: RejectedCall): ErrorReply {
  const outcome = call.spec?.mutates ? (problem.outcome ?? defaultOutcome(problem)) : undefined;
  return new ErrorReply({
    ...problem,
    ...explainOutage(call, problem),
    ...addTenantHint(call, problem),
    ...preventResend(problem, outcome),
    outcome,
  });
}

/**
 * `fetch` resends a request that gets 421 and returns only the second response (Fetch standard, "HTTP-network-or-cache
 * fetch"). That is safe only if the first request applied nothing, so any other outcome is sent as 503.
 */
function preventResend({ status }: Problem, outcome: Outcome = "not_applied"): Partial<Problem> {
  return status === 421 && outcome !== "not_applied" ? { status: 503, retryAfterMs: 0 } : {};
}

const CONFLICT_STATUSES: ReadonlySet<number> = new Set([409, 412, 421, 423]);

function defaultOutcome({ status }: Problem): Outcome | undefined {
  if (CONFLICT_STATUSES.has(status)) return "not_applied";
  return status >= 500 ? "unknown" : undefined;
}

const NO_MAJORITY_CODES: ReadonlySet<string> = new Set([
  "no_leader",
  "too_few_replicas",
  "too_few_nodes",
]);

/**
 * Patterns with several nodes can only report that the nodes did not respond. This adds the reason to a 503 if it is a
 * wrong token, a long outage or a database at its limit.
 */
function explainOutage(
  { deps }: RejectedCall,
  { status, code, detail }: Problem,
): Partial<Problem> {
  if (status !== 503) return {};
  const { nodes, isFatal } = rejectedTokens(deps.isolate);
  const lacksMajority = NO_MAJORITY_CODES.has(code);
  if (lacksMajority && nodes.length > 0) {
    const reason = `${WRONG_TOKEN.detail} Affected nodes: ${nodes.join(", ")}.`;
    return isFatal ? { ...WRONG_TOKEN, detail: reason } : { detail: `${detail} ${reason}` };
  }
  if (code === "too_few_nodes" && isMajorityDown(deps.isolate, deps.attempts.deadline))
    return KNOWN_OUTAGE;
  const databases = [...deps.isolate.redisByName.values()];
  // A full database may still serve this call, so it is blamed only if too few nodes responded.
  const limited =
    databases.find((database) => database.isUsedUp()) ??
    databases.find((database) => lacksMajority && database.recentLimit() !== null);
  const limit = limited && STORE_LIMITS.get(limited.recentLimit());
  if (limit === undefined || limit.detail === detail) return {};
  if (lacksMajority && isMajorityUsedUp(deps.isolate)) return limit;
  return { detail: `${detail} ${limit.detail}` };
}

/** The not-found codes of resources whose names are scoped to a tenant. */
const TENANT_SCOPED_CODES: ReadonlySet<string> = new Set([
  "no_such_board",
  "no_such_group",
  "no_such_policy",
  "no_such_topic",
  "not_found",
]);

/**
 * Adds the tenant and instance to a not-found error, because a caller that cannot find another program's data may be
 * looking in the wrong place.
 */
function addTenantHint(
  { deps, principal }: RejectedCall,
  { code, detail }: Problem,
): Partial<Problem> {
  if (principal === undefined || !TENANT_SCOPED_CODES.has(code)) return {};
  const { instance } = deps.config;
  const { tenant } = principal;
  return { detail: `${detail} This is the tenant "${tenant}" of INSTANCE "${instance}".` };
}

/** One entry in a pattern's table of problems. Its key in the table is the problem's `code`. */
export interface ProblemEntry
  extends Pick<Problem, "status" | "title" | "detail" | "errors" | "retryable" | "retryAfterMs"> {
  /** Reported only for mutating calls. */
  readonly outcome?: Outcome;
}

/** Fields that extend or override a table entry for one response. */
export type ProblemDetails = Partial<Omit<Problem, "code">>;

/**
 * Creates a function that builds rejections from a table of problems. Each code also needs one `@error` comment, for
 * `docs/errors.md`: see `local/build/error-code-table.ts`.
 *
 * @example
 * const reject = defineProblems({
 *   board_full: { status: 409, title: "Board full", detail: "Remove some members first." },
 * });
 * const handler = () => reject("board_full");
 */
export function defineProblems<Code extends string>(table: Readonly<Record<Code, ProblemEntry>>) {
  return function reject(code: Code, details: ProblemDetails = {}): ErrorReply {
    return new ErrorReply({ ...table[code], ...details, code });
  };
}
