type Storage = Pick<DurableObjectStorage, "getAlarm" | "setAlarm">;

/** Sets the alarm to `atMs`, unless it is already set to fire earlier. */
export async function wakeBy(storage: Storage, atMs: number): Promise<void> {
  const setForMs = await storage.getAlarm();
  if (setForMs === null || setForMs > atMs) await storage.setAlarm(atMs);
}
