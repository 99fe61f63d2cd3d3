import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, onTestFinished } from "vitest";
import { type StackFile, writeStackFile } from "../../../local/stack/stack-file.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { readLabOptions } from "../../plan/options.ts";
import { runLab } from "../../run-lab.ts";
import { requireHealthyStack } from "./stack-health.ts";

/** A stack whose control endpoint lists one node, and these faults. */
async function stackWith(state: string, faults: readonly object[]): Promise<StackFile> {
  const body = JSON.stringify({ processes: [{ id: "node-2", state }], faults });
  const control = createServer((_, response) => response.end(body));
  await once(control.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void control.close());
  const url = `http://127.0.0.1:${(control.address() as AddressInfo).port}`;
  return { url, key: "k", pid: process.pid, faults: { url } } as StackFile;
}

describe("a running stack", () => {
  it("is accepted if it is healthy", async ({ expect }) => {
    await expect(requireHealthyStack(await stackWith("up", []))).resolves.toBeUndefined();
  });

  it.for([
    ["held", [], /node-2 is stopped.*POST \S+\/processes\/node-2\/start/s],
    ["paused", [], /node-2 is paused.*POST \S+\/processes\/node-2\/resume/s],
    ["up", [{ target: "main", kind: "delay" }], /"delay" is active on main.*DELETE \S+\/faults/s],
  ] as const)(
    "is not measured until it is repaired (%s, %j)",
    async ([state, faults, repair], { expect }) => {
      const [folder, stack] = [createTempDir(), await stackWith(state, faults)];
      writeStackFile(folder, stack);
      for (const target of [[], ["--target", stack.url]]) {
        const options = readLabOptions(["--data", folder, "--out", folder, ...target]);
        await expect(
          runLab(
            options,
            () => {},
            AbortSignal.abort(),
            async () => [],
          ),
        ).rejects.toThrow(repair);
      }
    },
  );
});
