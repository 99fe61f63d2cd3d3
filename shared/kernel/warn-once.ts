/**
 * @module
 * Warnings about configuration mistakes. Such a mistake affects every request, so each warning is logged only once per
 * isolate.
 */
import { isolateWide } from "./isolate-wide.ts";

/** Only a program that generates names reaches this limit. Its warnings are then logged again. */
const REMEMBERED_MAX = 1_000;

const logged = /* @__PURE__ */ isolateWide("warnings@1", () => new Set<string>());

/** Logs `message`, unless this isolate or process has already logged it. */
export function warnOnce(message: string): void {
  if (logged.has(message)) return;
  if (logged.size >= REMEMBERED_MAX) logged.clear();
  logged.add(message);
  console.warn(message);
}
