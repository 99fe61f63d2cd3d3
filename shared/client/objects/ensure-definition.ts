/**
 * @module
 * Stores the definition of a board, policy or group that stands in the caller's code: at its first use in this process, once
 * a minute while it is used, and when it was deleted. The service decides by `revision` whether it replaces what is stored.
 */

import { warnOnce } from "../../kernel/warn-once.ts";
import { call, type Service } from "../call.ts";
import { STORED_MAX, TRUSTED_MS } from "../limits.ts";
import type { Input } from "../request.ts";
import type { Answer } from "../response.ts";
import type { Route } from "../routes.ts";
import type { Ask } from "./object-of.ts";
import type { Surface } from "./surface.ts";

/** What this process has stored, and until when it trusts that. No promises: a Worker ends them with their request. */
const stored = new Map<string, number>();

export interface Definition {
  /** Raise it with each change: only a higher one replaces what is stored. Default: 1. */
  readonly revision?: number | undefined;
}

/** Makes the calls of one object. */
export function ensureDefinition(
  [base]: Surface,
  service: Service,
  path: Record<string, unknown>,
  definition: Definition | undefined,
): Ask {
  const ask: Ask = (route, input) => call(service, route as Route, input);
  if (!definition) return ask;
  const { revision = 1, ...body } = definition;
  const id = JSON.stringify([service.url, service.key, path, definition]);
  /** Returns the failure, if there is one. */
  const store = async ({ deadlineMs, signal }: Input): Promise<Answer | undefined> => {
    const { data, error } = await ask(`PUT ${base}`, {
      path,
      query: { revision },
      body,
      deadlineMs,
      signal,
    });
    if (error?.code === "same_revision") warnOnce(error.detail);
    // The caller asks about its own write, and that was not sent.
    else if (error) return { error: { ...error, outcome: "not_applied" } };
    const { definitionRevision } = Object(data);
    if (definitionRevision > revision) warnOnce(overruled(path, { revision, definitionRevision }));
    if (stored.size >= STORED_MAX) stored.clear();
    stored.set(id, service.clock() + TRUSTED_MS);
    return undefined;
  };
  return async (route, input) => {
    const isTrusted = service.clock() < (stored.get(id) ?? 0);
    const answer = (!isTrusted && (await store(input))) || (await ask(route, input));
    const isMissing = /no_such_(board|policy|group)/.test(`${answer.error?.code}`);
    return isMissing ? ((await store(input)) ?? ask(route, input)) : answer;
  };
}

function overruled(
  path: Record<string, unknown>,
  { revision, definitionRevision }: { revision: number; definitionRevision: number },
): string {
  const names = Object.entries(path).map(([kind, name]) => `${kind} "${name}"`);
  return `The ${names.reverse().join(" of the ")} is stored with revision ${definitionRevision}, so this code's revision ${revision} does not apply. This is expected during a deployment. After a rollback, deploy it with revision ${definitionRevision + 1}.`;
}
