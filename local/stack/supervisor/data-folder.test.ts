import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { checkDataFolder, resolveTenant } from "./data-folder.ts";
import { loadSecrets } from "./secrets.ts";
import { serveStack } from "./stack.ts";

function folder(files: Readonly<Record<string, string>>): string {
  const dir = createTempDir();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  return dir;
}

describe("a data folder", () => {
  it.for(["secrets.json", "stack.json", "lock.json", "processes.json", "worker/index.json"])(
    "is rejected untouched if it has the user's own %s",
    async (path, { expect }) => {
      const content = '{"API_KEYS":"mine"}';
      const dataDir = folder({ [path]: content });
      const serving = serveStack({
        root: ROOT,
        dataDir,
        bases: { port: 8787, redisPort: 7400 },
        isSingleDatabase: true,
        worker: () => expect.unreachable(),
        stopped: AbortSignal.abort(),
        log: () => undefined,
        onReady: () => expect.unreachable(),
      });
      await expect(serving).rejects.toThrow(`would overwrite ${path.split("/")[0]} in`);
      expect(readFileSync(join(dataDir, path), "utf8")).toBe(content);
    },
  );

  it("may contain other user files next to the stack's", ({ expect }) => {
    const dir = folder({ "notes.txt": "mine", "lock.json": "" });
    loadSecrets(dir, ["main"]);
    resolveTenant(dir);
    mkdirSync(join(dir, "worker"));
    expect(() => checkDataFolder(dir)).not.toThrow();
  });
});
