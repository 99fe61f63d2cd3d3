import { build } from "esbuild";
import { it } from "vitest";
import { moduleWorker, startMiniflare } from "../../local/testing/processes/miniflare.ts";

const WORKER = `
import { waitUntil } from "cloudflare:workers";
import { registerExportedClass } from "../../durable-objects/binding-fallback.ts";
import { findWaitUntil } from "./wait-until.ts";
const real = process;
let readsProcess = false;
Object.defineProperty(globalThis, "process", { get: () => ((readsProcess = true), real) });
export default {
  async fetch(request, env) {
    if (env.hasClass) registerExportedClass("SstableStore");
    return Response.json({ isFound: (await findWaitUntil()) === waitUntil, readsProcess });
  },
};`;

const CASES = [
  { hasClass: true, canImport: false, readsProcess: false },
  { hasClass: false, canImport: true, readsProcess: false },
  { hasClass: false, canImport: false, readsProcess: true },
];

it("a Worker finds waitUntil, and loads process only as a last resort", async ({
  expect,
  onTestFinished,
}) => {
  const { outputFiles } = await build({
    stdin: { contents: WORKER, resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    format: "esm",
    external: ["cloudflare:*"],
  });
  const code = outputFiles[0]?.text ?? "";
  const miniflare = startMiniflare(
    CASES.map(({ hasClass, canImport }, index) => ({
      ...moduleWorker(canImport ? code : code.replace("await import(", "await Promise.reject(")),
      name: `case-${index}`,
      routes: [`*/${index}`],
      bindings: { hasClass },
    })),
  );
  onTestFinished(() => miniflare.dispose());
  for (const [index, { readsProcess }] of CASES.entries()) {
    const response = await miniflare.dispatchFetch(`https://app/${index}`);
    expect(await response.json(), `case ${index}`).toEqual({ isFound: true, readsProcess });
  }
});
