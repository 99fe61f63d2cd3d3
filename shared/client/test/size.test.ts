import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { it } from "vitest";

const GZIPPED_BYTES_MAX = 41 * 1024;

it("the whole client for browsers and Workers is small, and needs nothing else", async ({
  expect,
}) => {
  const entry = fileURLToPath(new URL("../browser.ts", import.meta.url));
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    format: "esm",
    target: "es2022",
  });
  const inputs = Object.keys(metafile.inputs);
  expect(inputs.filter((path) => path.includes("node_modules"))).toEqual([]);
  expect(gzipSync(outputFiles[0]?.contents ?? "").length).toBeLessThanOrEqual(GZIPPED_BYTES_MAX);
});
