import { join } from "node:path";
import { describe, it } from "vitest";
import { spyOnLog } from "../../testing/spy-on-log.ts";
import { projectFolder } from "../project/test/project-folder.ts";
import { findDevProject, urlWatcher } from "./app-command.ts";

describe("the URL that a command announces", () => {
  it.for([
    [
      'env.API ("http://localhost:1") local\n[wrangler:info] Ready on http://localhost:8800\n',
      "http://localhost:8800",
    ],
    [
      "  ➜  \x1b[1mLocal\x1b[22m:   \x1b[36mhttp://localhost:\x1b[1m5173\x1b[22m/\x1b[39m\n",
      "http://localhost:5173",
    ],
    [
      "- Local:  http://localhost:3000\n- Network: http://192.0.2.1:3000\n",
      "http://localhost:3000",
    ],
    [
      "Listening on http://0.0.0.0:4000\nListening on http://0.0.0.0:5000\n",
      "http://localhost:4000",
    ],
  ] as const)("in %j", ([output, url], { expect }) => {
    const found: string[] = [];
    const watch = urlWatcher((origin) => found.push(origin));
    for (const character of output) watch(character);
    expect(found).toEqual([url]);
  });
});

describe("a project with both configurations", () => {
  const [CF, WRANGLER] = ["cloudflare.config.ts", "wrangler.toml"];

  it.for([
    [[], CF],
    [[".wrangler/state/v3/do/a"], WRANGLER],
    [[".wrangler/state/v3/do/a", ".cloudflare/state/a"], CF],
  ] as const)("with the local data %j is developed with %s", ([data, config], { expect }) => {
    const { dir } = projectFolder({
      [CF]: "",
      [WRANGLER]: "",
      "package.json": JSON.stringify({ scripts: { deploy: "cf deploy" } }),
      "node_modules/wrangler/package.json": '{ "version": "4.173.1" }',
      ...Object.fromEntries(data.map((path) => [path, ""])),
    });
    const warn = spyOnLog("warn");
    expect(findDevProject(dir)?.file?.path).toBe(join(dir, config));
    expect(warn).toHaveBeenCalledTimes(config === WRANGLER ? 1 : 0);
  });
});
