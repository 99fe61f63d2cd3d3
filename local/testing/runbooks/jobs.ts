/** @module Consumers for the rehearsals, which report each message in the Worker's log. */
import type { Deployment } from "./deployment.ts";

/** Two groups of the topic `jobs`. While the setting `IS_HELD` exists, they never finish a message. */
export const JOB_CONSUMERS = `
  const handle = (group) => async ({ payload }, env) => {
    if (env.IS_HELD) await scheduler.wait(600_000);
    console.log("handled " + group + " " + payload);
  };
  export const StreamMonitor = consumers({ jobs: { mails: handle("mails"), audit: handle("audit") } });`;

/** The payloads that both groups have handled, sorted. */
export function handledJobs({ log }: Deployment): string[] {
  const payloadsOf = (group: string) =>
    new Set(log.flatMap((line) => line.split(`handled ${group} `).slice(1)));
  const audited = payloadsOf("audit");
  return [...payloadsOf("mails")].filter((payload) => audited.has(payload)).sort();
}

/** Classes whose calls fail as at Cloudflare's spending limit, and whose alarms are dropped. */
export const blockedClasses = (...names: readonly string[]) => `
  import { DurableObject } from "cloudflare:workers";
  import * as objects from "edge-kv-patterns/durable-objects";
  function blocked(name) {
    const Blocked = class extends DurableObject {};
    const reject = () => { throw new Error("Exceeded monthly spending cap for Durable Objects."); };
    for (const method of Object.getOwnPropertyNames(objects[name].prototype))
      if (method !== "constructor") Blocked.prototype[method] = reject;
    Blocked.prototype.alarm = () => console.log("dropped an alarm of " + name);
    return Blocked;
  }
  ${names.map((name) => `export const ${name} = blocked("${name}");`).join("\n")}`;
