import { vi } from "vitest";

/** Modules that are imported after this call start from scratch, as in another isolate. */
export function resetIsolate(): void {
  vi.resetModules();
  Reflect.deleteProperty(globalThis, Symbol.for("edge-kv-patterns"));
}
