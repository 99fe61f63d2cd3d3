import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { projectFolder } from "../../cli/project/test/project-folder.ts";
import { installedNode, installParts } from "./install-dependencies.ts";
import { nodePackage } from "./on-demand-dependencies.ts";

it("installs a version that is newer than npm's cached metadata", async () => {
  const name = nodePackage();
  const { dir, write } = projectFolder({});
  const versions: Record<string, object> = {};
  const registry = createServer(({ url = "" }, response) => {
    response.setHeader("Cache-Control", "public, max-age=3600");
    response.end(
      url.endsWith(".tgz") ? readFileSync(join(dir, url)) : JSON.stringify({ name, versions }),
    );
  }).listen(0, "127.0.0.1");
  const output = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    output.mockRestore();
    registry.close();
    vi.unstubAllEnvs();
  });
  await once(registry, "listening");
  const origin = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  const settings = {
    registry: origin,
    cache: join(dir, "npm"),
    noproxy: "127.0.0.1",
    prefer_offline: "true",
    update_notifier: "false",
  };
  for (const [key, value] of Object.entries(settings)) vi.stubEnv(`npm_config_${key}`, value);
  vi.stubEnv("EDGE_KV_PATTERNS_CACHE", join(dir, "parts"));

  for (const version of ["1.0.0", "2.0.0"]) {
    write("package/package.json", JSON.stringify({ name, version }));
    write("package/bin/node", version);
    await promisify(execFile)("tar", ["czf", `${version}.tgz`, "package"], { cwd: dir });
    versions[version] = { name, version, dist: { tarball: `${origin}/${version}.tgz` } };
    write("build.json", JSON.stringify({ parts: { node: version }, tested: { node: version } }));
    await installParts(dir, ["node"], new AbortController().signal);
    expect(readFileSync(installedNode(dir), "utf8")).toBe(version);
  }
});
