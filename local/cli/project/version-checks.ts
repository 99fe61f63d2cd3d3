/**
 * @module
 * Checks the versions of Wrangler and Hono, for `init` and `doctor`. Neither check stops a deploy: Cloudflare's own
 * runtime is always current, and the fault in Hono affects only some sets of routes.
 */
import { WRANGLER_MIN } from "../../../shared/config/old-runtime.ts";
import { packageManager } from "../../command-support/user-tools.ts";
import { hasVersionBefore, hasWranglerBefore, type Project } from "./project.ts";

/** The first version without CVE-2026-126358. */
export const HONO_MIN = "4.13.16";

interface VersionIssue {
  readonly isError: false;
  readonly problem: string;
  readonly fix: string;
}

/** @param objects the Durable Object classes that the Worker runs */
export function checkRuntime(project: Project, objects: readonly string[]): VersionIssue | null {
  if (objects.length === 0 || !hasWranglerBefore(project, WRANGLER_MIN)) return null;
  return {
    isError: false,
    problem: `The runtime of Wrangler before ${WRANGLER_MIN} is too old for this package's Durable Objects, so calls fail in development and in tests.`,
    fix: `Update Wrangler: ${packageManager(project.dir)} add -D wrangler@latest`,
  };
}

export function checkHono(project: Project): VersionIssue | null {
  if (!hasVersionBefore(project, "hono", HONO_MIN)) return null;
  return {
    isError: false,
    problem: `Hono before ${HONO_MIN} skips wildcard middleware for some routes (CVE-2026-126358), so a page behind session() or rateLimit() can be open to anyone.`,
    fix: `Update Hono: ${packageManager(project.dir)} add "hono@^${HONO_MIN}"`,
  };
}
