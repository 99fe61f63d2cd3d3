import { execFile } from "node:child_process";
import { promisify } from "node:util";

/**
 * Writes all pending data of the system to disk, for example that of an install or of the load before. Otherwise the stores
 * would wait for it, up to a second at a time, whenever they sync their own data.
 */
export async function settleDisk(): Promise<void> {
  // Without this command the measurement only has more noise.
  await promisify(execFile)("sync").catch(() => {});
}
