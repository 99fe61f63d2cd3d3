import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../testing/temp-dir.ts";
import { readStack, removeStackFile, type StackFile, writeStackFile } from "./stack-file.ts";

const redis = { id: "main", url: "http://127.0.0.1:2", token: "t", port: 1, pid: 1 };
const stack: StackFile = {
  url: "http://127.0.0.1:1",
  isolates: [],
  key: "k",
  tenant: "main",
  pid: process.pid,
  worker: { pid: 2 },
  redis: { main: redis, nodes: [], shards: [] },
  postgres: { url: "postgres://local:p@127.0.0.1:3/local", sqlUrl: "http://127.0.0.1:3/sql" },
  faults: { url: "http://127.0.0.1:4" },
};

describe("stack.json", () => {
  it("reads back what was written, readable by its owner only", ({ expect }) => {
    const dir = join(createTempDir(), "made");
    writeStackFile(dir, stack);
    expect(readStack(dir)).toEqual(stack);
    expect(statSync(join(dir, "stack.json")).mode & 0o777).toBe(0o600);
    expect(readdirSync(dir)).toEqual(["stack.json"]);
  });

  it("reports no stack if its supervisor has exited", async ({ expect }) => {
    const dir = createTempDir();
    const gone = spawn(process.execPath, ["-e", ""]);
    await once(gone, "exit");
    writeStackFile(dir, { ...stack, pid: gone.pid ?? 0 });
    expect(readStack(dir)).toBeNull();
  });

  it("reports no stack after the file is removed, and tolerates removing it twice", ({
    expect,
  }) => {
    const dir = createTempDir();
    writeStackFile(dir, stack);
    removeStackFile(dir);
    removeStackFile(dir);
    expect(readStack(dir)).toBeNull();
  });
});
