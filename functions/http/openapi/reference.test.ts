import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "vitest";
import { prebuiltReference } from "../../../local/build/console/api-reference.ts";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { copyBundle } from "../../../local/testing/processes/prepared-data.ts";
import { createTempDir } from "../../../local/testing/temp-dir.ts";
import { createApp } from "../../app.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import * as source from "./reference.ts";

describe("the prebuilt API reference", () => {
  it("equals what the endpoints render, without looking at them", async ({ expect }) => {
    const code = Buffer.from(await prebuiltReference(ROOT)).toString("base64");
    const prebuilt: typeof source = await import(`data:text/javascript;base64,${code}`);
    const { routes } = createApp(createDepsFor());
    expect(Object.keys(prebuilt).sort()).toEqual(Object.keys(source).sort());
    expect(JSON.parse(prebuilt.renderOpenApi([]))).toEqual(
      JSON.parse(source.renderOpenApi(routes)),
    );
    expect(prebuilt.renderDocs([])).toBe(source.renderDocs(routes));
  });

  it("is in the Worker that wrangler bundles", async ({ expect }) => {
    const dataDir = createTempDir();
    const worker = await readFile(join(await copyBundle(dataDir), "index.js"), "utf8");
    expect(worker.includes('"operationId":"service.openapi"')).toBe(true);
  });
});
