import { onTestFinished, vi } from "vitest";
import type { FaultEngine } from "../../stack/faults/engine.ts";

/**
 * Keeps the delays of faults from starting until the returned function is called or the test ends, so that a test need
 * not race them.
 */
export function holdDelays(faults: FaultEngine): () => void {
  const released = Promise.withResolvers<void>();
  const delay = faults.delay.bind(faults);
  const held = vi.spyOn(faults, "delay").mockImplementation(async (delayMs, closing) => {
    if (delayMs > 0) await released.promise;
    return await delay(delayMs, closing);
  });
  const release = () => {
    held.mockRestore();
    released.resolve();
  };
  onTestFinished(release);
  return release;
}
