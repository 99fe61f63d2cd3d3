import { join } from "node:path";
import { it } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { buildTransferId, readProgress, writeProgress } from "./progress-file.ts";

it("progress is not shared between transfers with different API keys", ({ expect }) => {
  const folder = createTempDir();
  const file = join(folder, "items.jsonl");
  const copy = (key: string) => buildTransferId(key, "https://kv.example.com", "cache-aside");
  const progress = { copy: copy("one"), records: 1, bytes: 9, next: "book-1" };
  writeProgress(file, progress);
  expect(readProgress(file, copy("one"))).toEqual(progress);
  expect(readProgress(file, copy("two"))).toBeNull();
  expect(copy("secret")).not.toContain("secret");
});
