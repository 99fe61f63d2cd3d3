/**
 * @module
 * Stores the definition of a board, policy, topic or group that is written in the caller's code: on its first use in this process,
 * once a minute while it is in use, and after it was deleted. The service decides by `revision` whether to replace the stored one.
 */

import { warnOnce } from "../../kernel/warn-once.ts";
import type { Service } from "../call.ts";
import { REFRESH_MS, REFRESH_RETRY_MS, STORED_MAX, TRUSTED_MS } from "../limits.ts";
import type { Input } from "../request.ts";
import type { Answer } from "../response.ts";
import type { Route } from "../routes.ts";
import { type Dispatch, dispatcher } from "./invoke.ts";
import { roundDurations } from "./options.ts";

/** The definitions that this process has stored, and until when it trusts each. No promises: a Worker cancels them with their request. */
const stored = new Map<string, number>();

export interface Definition {
  /** Raise it with each change: only a higher revision replaces the stored definition. Default: 1. */
  readonly revision?: number | undefined;
}

interface Resource {
  /** The operation that stores the definition. */
  readonly route: Route;
  readonly path: Readonly<Record<string, string>>;
  readonly definition: Definition | undefined;
}

/** Wraps `dispatch`, so that the definition is stored before a call needs it. */
export function ensureDefinition(
  service: Service,
  { route: putRoute, path, definition }: Resource,
  dispatch: Dispatch = dispatcher(service),
): Dispatch {
  if (!definition) return dispatch;
  const { revision = 1, ...body } = roundDurations(definition);
  const id = JSON.stringify([service.url, service.key, path, definition]);
  /** Returns the failure, if there is one. */
  const store = async ({ deadlineMs, signal }: Input): Promise<Answer | undefined> => {
    const { data, error } = await dispatch(putRoute, {
      path,
      query: { revision },
      body,
      deadlineMs,
      signal,
    });
    if (error?.code === "same_revision") warnOnce(error.detail);
    // The outcome is that of the caller's own write, which was not sent.
    else if (error) return { error: { ...error, outcome: "not_applied" } };
    const { definitionRevision } = Object(data);
    if (definitionRevision > revision) warnOnce(overruled(path, { revision, definitionRevision }));
    if (stored.size >= STORED_MAX) stored.clear();
    stored.set(id, service.clock() + TRUSTED_MS);
    return undefined;
  };
  /** The definition was stored before, so an outage must neither fail the call nor use up its time. A conflict still fails it. */
  const refresh = async ({ deadlineMs = service.deadlineMs, signal }: Input) => {
    // First, so that concurrent calls do not refresh too.
    stored.set(id, service.clock() + REFRESH_RETRY_MS);
    const failure = await store({ deadlineMs: Math.min(REFRESH_MS, deadlineMs / 4), signal });
    const { status = 0, retryable = false } = failure?.error ?? {};
    if (!retryable && status >= 400 && status < 500) {
      stored.delete(id);
      return failure;
    }
    if (failure)
      warnOnce(
        `Could not refresh the definition of the ${describe(path)}: ${failure.error?.code}. The stored one stays in use.`,
      );
    return undefined;
  };
  const ensure = (input: Input) => {
    const trustedUntilMs = stored.get(id);
    if (trustedUntilMs === undefined) return store(input);
    return service.clock() < trustedUntilMs ? undefined : refresh(input);
  };
  return async (route, input) => {
    const result = (await ensure(input)) ?? (await dispatch(route, input));
    const isMissing = /no_such_(board|policy|topic|group)/.test(`${result.error?.code}`);
    return isMissing ? ((await store(input)) ?? dispatch(route, input)) : result;
  };
}

function describe(path: Resource["path"]): string {
  const names = Object.entries(path).map(([kind, name]) => `${kind} "${name}"`);
  return names.reverse().join(" of the ");
}

function overruled(
  path: Resource["path"],
  { revision, definitionRevision }: { revision: number; definitionRevision: number },
): string {
  return `The ${describe(path)} is stored with revision ${definitionRevision}, so this code's revision ${revision} does not apply. This is expected during a deployment. After a rollback, deploy it with revision ${definitionRevision + 1}.`;
}
