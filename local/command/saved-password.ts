/**
 * @module
 * The saved password of a standalone emulator. It needs one because any web page can send requests to a local port.
 */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeDataDir } from "./install-location.ts";

/** The same at each start, so that an address or a token that somebody pasted keeps working. */
export function savedPassword(dataDir: string): string {
  const path = join(dataDir, "password");
  if (!existsSync(path)) {
    makeDataDir(dataDir);
    writeFileSync(path, `${randomBytes(24).toString("base64url")}\n`, { mode: 0o600 });
  }
  return readFileSync(path, "utf8").trim();
}
