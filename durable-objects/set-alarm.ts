type Storage = Pick<DurableObjectStorage, "getAlarm" | "setAlarm">;

/** Sets the alarm for this time, unless it rings earlier. */
export async function wakeBy(storage: Storage, atMs: number): Promise<void> {
  const setForMs = await storage.getAlarm();
  if (setForMs === null || setForMs > atMs) await storage.setAlarm(atMs);
}
