/**
 * @module
 * Tells a mount which other patterns its Worker serves to API keys, because a store's batch can send to a topic.
 *
 * A mount cannot see the app that it is added to, and a Worker may create some mounts only when a request needs them. So
 * a mount knows only of those that were created together with it, without an await in between. What it permits then
 * does not depend on the requests that an isolate has served.
 */
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";

const current: { ids?: Set<string> } = /* @__PURE__ */ isolateWide(
  "mounted-patterns@1",
  () => ({}),
);

/**
 * Records the IDs of the patterns that a new mount serves to API keys.
 *
 * @returns those of all mounts that are created together with it, including later ones
 */
export function recordMount(ids: readonly string[]): ReadonlySet<string> {
  if (current.ids === undefined) {
    current.ids = new Set();
    void Promise.resolve().then(() => delete current.ids);
  }
  for (const id of ids) current.ids.add(id);
  return current.ids;
}
