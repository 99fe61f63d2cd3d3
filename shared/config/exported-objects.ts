/**
 * @module
 * Finds our Durable Objects among the Worker's exports, so that they need no binding.
 *
 * Each class registers itself when its module loads. This way the patterns avoid importing `cloudflare:workers`, which
 * Node.js cannot load. Also, a bundle without our class has no registration, so an app's own class of the same name is
 * never mistaken for ours.
 */
import { asRecord } from "../kernel/as-record.ts";
import type { SpanSource } from "../kernel/batching/current-request.ts";
import { isolateWide } from "../kernel/isolate-wide.ts";

const registeredClasses = /* @__PURE__ */ isolateWide(
  "exported-objects@1",
  () => new Map<string, () => unknown>(),
);

interface RegisteredRuntime {
  waitUntil?: (work: Promise<unknown>) => void;
  tracing?: SpanSource["tracing"];
}

/** The exports of `cloudflare:workers` that the patterns use, if a class has imported that module. */
export const registeredRuntime: RegisteredRuntime = /* @__PURE__ */ isolateWide(
  "workers-runtime@1",
  () => ({}),
);

/** @param getExport returns the Worker's export named `className` */
export function registerClass(className: string, getExport: () => unknown): void {
  registeredClasses.set(className, getExport);
}

/**
 * Returns the exported namespace that can be used instead of `binding`. Returns undefined unless the Worker exports the
 * class and declares storage for it.
 */
export function exportedNamespace<Namespace>(binding: string): Namespace | undefined {
  const exportedValue = registeredClasses.get(toClassName(binding))?.();
  // A class that wrangler.toml does not declare is also exported, but not as a namespace.
  return "getByName" in asRecord(exportedValue) ? (exportedValue as Namespace) : undefined;
}

/** Converts a binding name to its class name: `LOCK_SERVER` becomes `LockServer`. */
export function toClassName(binding: string): string {
  return binding
    .toLowerCase()
    .replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
