/** @module The locks of the demonstration. All pages use one space, because a space cannot be deleted. */
import type { Stage } from "../../demo-runtime/demo-context.ts";

export const SPACE = "console";

interface AcquireParams {
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly requestId?: string;
}

/** The name that was given to `acquire`. */
export const nameOf = (owner: string) => owner.split(" ")[0] ?? "";

/** Tokens have 13 digits. The last three tell them apart here. */
export const token = (fence: number) => `token …${String(fence).slice(-3)}`;

/** @param name by default the lock is this panel's own */
export function lockOf({ kv, prefix }: Stage, thing: string, name = `${prefix}-${thing}`) {
  const path = { space: SPACE, name };
  const ownerOf = (who: string) => `${who} ${prefix}`;
  return {
    name,
    ownerOf,
    acquire: (who: string, options: AcquireParams) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
        path,
        body: { owner: ownerOf(who), ...options },
      }),
    heartbeat: (lease: string) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/heartbeat", {
        path,
        body: { lease },
      }),
    release: (lease: string) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/release", { path, body: { lease } }),
    state: async () =>
      (await kv.request("GET /distributed-lock/{space}/locks/{name}", { path })).data,
  };
}
