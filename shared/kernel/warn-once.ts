/**
 * @module
 * Warnings about configuration that does not apply. They hold for every request, so each is logged once per isolate.
 */
import { isolateWide } from "./isolate-wide.ts";

/** Only a program that generates names reaches this. It then sees its warnings again. */
const REMEMBERED_MAX = 1_000;

const logged = /* @__PURE__ */ isolateWide("warnings@1", () => new Set<string>());

/** Logs `message`, unless this isolate or process has already logged the same one. */
export function warnOnce(message: string): void {
  if (logged.has(message)) return;
  if (logged.size >= REMEMBERED_MAX) logged.clear();
  logged.add(message);
  console.warn(message);
}
