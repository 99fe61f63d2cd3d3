/** @module The folder of `[assets]`, which a running `wrangler dev` shares with every other Wrangler command. */
import * as fs from "node:fs";
import { join } from "node:path";
import { identify, isRunning } from "../../stack/supervisor/processes/process-identity.ts";

const serverFile = (dir: string) => `${dir}-server.json`;

/** Records the `wrangler dev` that serves the folder. */
export function recordServer(dir: string, pid: number): void {
  if (!isServed(dir)) fs.writeFileSync(serverFile(dir), JSON.stringify(identify(pid)));
}

export function isServed(dir: string): boolean {
  try {
    return isRunning(JSON.parse(fs.readFileSync(serverFile(dir), "utf8")));
  } catch {
    return false;
  }
}

/** Gives `dir` exactly the files of `draft`. It works in place, because Wrangler stops watching a folder that is deleted. */
export function updateFolder({ dir, draft }: Readonly<Record<"dir" | "draft", string>>): void {
  const list = (folder: string) => fs.readdirSync(folder, { recursive: true, encoding: "utf8" });
  const names = list(draft).sort();
  for (const name of names) {
    const [from, to] = [join(draft, name), join(dir, name)];
    if (fs.statSync(from).isDirectory()) fs.mkdirSync(to, { recursive: true });
    else if (!fs.existsSync(to) || !fs.readFileSync(to).equals(fs.readFileSync(from)))
      fs.copyFileSync(from, to);
  }
  for (const name of list(dir).filter((one) => !names.includes(one)))
    fs.rmSync(join(dir, name), { recursive: true, force: true });
}
