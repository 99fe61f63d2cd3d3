/** @module Checks that a Worker whose stores send messages, with writes or by timers, can forward them. */
import { pagePath } from "../../command-support/install-location.ts";
import type { Usage } from "../project/app-needs.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { isBoundElsewhere, type Project } from "../project/project.ts";

const BATCH = /\.batch\s*[(<]/;
const SEND_OPTION = /[{,]\s*send\s*[:,}]/;
/** The function of a transaction, whose parameter's name is the first group. */
const TRANSACTION =
  /\.transaction(?:<[^()]{0,200}>)?\(\s*(?:async\s*)?(?:function\s*)?(?:\(\s*)?(\w+)/g;
const TIMER = /\btimer\s*[:=]\s*\{[^{}]{0,200}\btopic\b/;
const CONSUMERS = /["']edge-kv-patterns\/(?:consumers|worker)["']/;

function hasStoreMessages(text: string): boolean {
  const sendsInTransaction = [...text.matchAll(TRANSACTION)].some(([, tx]) =>
    text.includes(`${tx}.send(`),
  );
  return sendsInTransaction || TIMER.test(text) || (BATCH.test(text) && SEND_OPTION.test(text));
}

/** It only warns, because the option may belong to another library, and a dependency may call `consumers()`. */
export function checkStoreSender(
  project: Project,
  { exportedObjects }: Usage,
  sources: readonly string[],
): ConfigIssue | null {
  const ownsStores =
    exportedObjects.includes("SstableStore") && !isBoundElsewhere(project, "SstableStore");
  const sends = sources.some(hasStoreMessages);
  if (!ownsStores || !sends || sources.some((text) => CONSUMERS.test(text))) return null;
  return {
    isError: false,
    problem:
      "A store seems to send messages or to have timers. That throws not_configured, because the Worker that owns SstableStore needs Redis and consumers().",
    fix: [
      "add this to the Worker's entry, in place of any other export of StreamMonitor, then run doctor again:",
      'import { consumers } from "edge-kv-patterns/consumers";',
      "export const StreamMonitor = consumers({});",
      "If another Worker has the handlers, import the module that declares them instead, or nothing will wake them.",
      `To handle the messages in this Worker, see ${pagePath("docs/guides/queues.md")}`,
    ].join("\n"),
  };
}
