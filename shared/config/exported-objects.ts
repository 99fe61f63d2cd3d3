/**
 * @module
 * Finds our Durable Objects among the Worker's exports, so that they need no binding.
 *
 * Each class announces itself when its module is loaded. So the patterns do not import `cloudflare:workers`, which Node
 * cannot. And a bundle without our class has no announcement: a class of the app with the same name is not taken for it.
 */
import { isolateWide } from "../kernel/isolate-wide.ts";

const announced = /* @__PURE__ */ isolateWide(
  "exported-objects@1",
  () => new Map<string, () => unknown>(),
);

/** @param find returns what the Worker exports under this name */
export function announce(className: string, find: () => unknown): void {
  announced.set(className, find);
}

/** The namespace of the class that this binding would bind; undefined unless the Worker exports it, with storage. */
export function exportedNamespace<Namespace>(binding: string): Namespace | undefined {
  const found = announced.get(classOf(binding))?.();
  // A class that wrangler.toml does not declare is among the exports too, but it is no namespace.
  return "getByName" in Object(found) ? (found as Namespace) : undefined;
}

/** `LOCK_SERVER` binds the class `LockServer`. */
export function classOf(binding: string): string {
  return binding
    .toLowerCase()
    .replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
