/**
 * @module
 * Says what works on native Windows. The scripts in package.json run this file before `exec`, which cmd does not have.
 */
import { IS_PACKAGE } from "./install-location.ts";

export const isWindows = () => process.platform === "win32";

export function windowsAdvice(subject = "This command"): string {
  const advice = `${subject} does not run on native Windows. Use WSL 2: https://learn.microsoft.com/windows/wsl/install`;
  if (!IS_PACKAGE) return advice;
  return `${advice}
Without WSL, run your own Worker with "npx wrangler dev", and deploy it with "npx wrangler deploy". If it needs Redis or Postgres, configure hosted databases in .dev.vars.`;
}

if (import.meta.main && isWindows()) {
  process.stderr.write(`${windowsAdvice()}\n`);
  process.exitCode = 1;
}
