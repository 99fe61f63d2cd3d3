/**
 * @module
 * The errors of this service's endpoints. All are completed here, so that each has its `code`, each failed write has its
 * `outcome`, and none shows a stack, a command or a value.
 */
import type { Outcome } from "../../../shared/kernel/errors.ts";
import { isInstanceOf } from "../../../shared/kernel/isolate-wide.ts";
import type { Deps } from "../../runtime/deps.ts";
import { rejectedTokens } from "../../runtime/rejected-tokens.ts";
import type { Problem } from "./problem-reply.ts";
import { USED_UP, WRONG_TOKEN } from "./store-limits.ts";

/** The reply that is a problem. A class, so that `instanceof` tells it from any result. */
export class Refusal {
  static readonly brand = "Refusal@1";

  /** `patternsOf` may be given a pattern from another copy of the package. */
  static [Symbol.hasInstance](value: unknown): boolean {
    return isInstanceOf(Refusal, value);
  }

  readonly kind = "problem";
  readonly problem: Problem;
  readonly status: Problem["status"];
  readonly code: string;
  readonly headers: Problem["headers"];

  constructor(problem: Problem) {
    this.problem = problem;
    this.status = problem.status;
    this.code = problem.code;
    this.headers = problem.headers;
  }
}

/** What is known of the call that a problem answers. */
interface Refused {
  readonly deps: Deps;
  readonly spec: { readonly mutates: boolean } | undefined;
  readonly principal?: { readonly tenant: string };
}

/**
 * Adds what only the call knows. Only a mutating call has an `outcome`: by default `not_applied` when it is refused, and
 * `unknown` when it fails.
 */
export function completed({ problem }: Refusal, call: Refused): Refusal {
  const outcome = call.spec?.mutates ? (problem.outcome ?? defaultOutcome(problem)) : undefined;
  return new Refusal({
    ...problem,
    ...reasonOf(call, problem),
    ...placeOf(call, problem),
    outcome,
  });
}

const REFUSALS: ReadonlySet<number> = new Set([409, 412, 421, 423]);

function defaultOutcome({ status }: Problem): Outcome | undefined {
  if (REFUSALS.has(status)) return "not_applied";
  return status >= 500 ? "unknown" : undefined;
}

const NO_MAJORITY: ReadonlySet<string> = new Set([
  "no_leader",
  "too_few_replicas",
  "too_few_nodes",
]);

/** Patterns with several nodes see only that these do not answer. Here the caller learns why, if it is a token or the plan. */
function reasonOf({ deps }: Refused, { status, code, detail }: Problem): Partial<Problem> {
  if (status !== 503 || detail === USED_UP.detail) return {};
  const { nodes, isFatal } = rejectedTokens(deps.isolate);
  if (NO_MAJORITY.has(code) && nodes.length > 0) {
    const reason = `${WRONG_TOKEN.detail} Affected nodes: ${nodes.join(", ")}.`;
    return isFatal ? { ...WRONG_TOKEN, detail: reason } : { detail: `${detail} ${reason}` };
  }
  const databases = [...deps.isolate.redisByName.values()];
  if (!databases.some((database) => database.isUsedUp())) return {};
  return { detail: `${detail} ${USED_UP.detail}` };
}

/** What a tenant has under names of its own. */
const OF_TENANT: ReadonlySet<string> = new Set([
  "no_such_board",
  "no_such_group",
  "no_such_policy",
  "no_such_topic",
  "not_found",
]);

/** Who misses something that another program has stored may look in the wrong place: here the caller learns which it is. */
function placeOf({ deps, principal }: Refused, { code, detail }: Problem): Partial<Problem> {
  if (principal === undefined || !OF_TENANT.has(code)) return {};
  const { instance } = deps.config;
  const { tenant } = principal;
  return { detail: `${detail} This is the tenant "${tenant}" of INSTANCE "${instance}".` };
}

/** What a pattern's table says of one problem. Its key in the table is the problem's `code`. */
export interface ProblemEntry
  extends Pick<Problem, "status" | "title" | "detail" | "errors" | "retryable" | "retryAfterMs"> {
  /** Told only where the call would have changed something. */
  readonly outcome?: Outcome;
}

/** What one reply adds to the entry of the table, or says instead of it. */
export type ProblemDetails = Partial<Omit<Problem, "code">>;

/**
 * Makes the function that answers with the problems of a table.
 *
 * @example
 * const refuse = problemsOf({ board_full: { status: 409, title: "Board full", detail: "Remove some members first." } });
 * return refuse("board_full");
 */
export function problemsOf<Code extends string>(table: Readonly<Record<Code, ProblemEntry>>) {
  return function refuse(code: Code, details: ProblemDetails = {}): Refusal {
    return new Refusal({ ...table[code], ...details, code });
  };
}
