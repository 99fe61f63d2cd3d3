type Storage = Pick<DurableObjectStorage, "getAlarm" | "setAlarm">;

/** An alarm can stay set and never fire. One that is later than this counts as lost. */
const LATE_MS_MAX = 60_000;

export function isAlarmLost(setForMs: number, nowMs: number): boolean {
  return setForMs < nowMs - LATE_MS_MAX;
}

/** Sets the alarm to `atMs`, unless it is already set to fire earlier. A lost alarm is set to now. */
export async function wakeBy(storage: Storage, atMs: number): Promise<void> {
  const setForMs = await storage.getAlarm();
  const nowMs = Date.now();
  if (setForMs !== null && isAlarmLost(setForMs, nowMs)) await storage.setAlarm(nowMs);
  else if (setForMs === null || setForMs > atMs) await storage.setAlarm(atMs);
}
