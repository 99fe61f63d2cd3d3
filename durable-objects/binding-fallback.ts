// A namespace import, because older runtimes have no `exports` and would reject a named import.
import * as runtime from "cloudflare:workers";
import { registerClass, registeredRuntime } from "../shared/config/exported-objects.ts";

/**
 * Registers a Durable Object class so that the patterns can find it among the Worker's exports, without a binding. Call
 * this in the module that defines the class.
 */
export function registerExportedClass(className: string): void {
  registeredRuntime.waitUntil = runtime.waitUntil;
  // An app's tests may mock the module, and Vitest throws on reading an export that a mock lacks.
  if ("tracing" in runtime) registeredRuntime.tracing = runtime.tracing;
  registerClass(className, () => Reflect.get(runtime.exports ?? {}, className));
}
