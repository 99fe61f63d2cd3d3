import { execFileSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { projectFolder } from "../../project/test/project-folder.ts";
import { createProxyState } from "./proxy-state.ts";

describe("the platform proxy's state folder", () => {
  it("has no broken link after Wrangler's state is deleted", ({ expect }) => {
    const { dir } = projectFolder({ ".wrangler/state/v3/images/a": "" });
    createProxyState(dir);
    rmSync(join(dir, ".wrangler/state/v3"), { recursive: true });
    expect(existsSync(`${createProxyState(dir)}/images`)).toBe(true);
  });

  it("is left out if it cannot be created", ({ expect }) => {
    const { dir } = projectFolder({ ".wrangler/state/platform-proxy": "" });
    expect(createProxyState(dir)).toBeUndefined();
  });
});

describe("useProxyState", () => {
  /** Loads `code` from the path of Wrangler's bundle in a new process, and prints the expression. */
  function evaluate(code: string, expression: string): string {
    const { dir } = projectFolder({ "wrangler-dist/cli.js": code });
    const script = `require(${JSON.stringify(join(import.meta.dirname, "proxy-state.ts"))}).useProxyState("state/own");
      const wrangler = require("./wrangler-dist/cli.js");
      ${expression}`;
    return execFileSync(process.execPath, ["-p", script], { cwd: dir, encoding: "utf8" }).trim();
  }

  it("replaces only the usual folder", ({ expect }) => {
    const paths = evaluate(
      "exports.getPlatformProxy = ({ persist }) => persist.path ?? persist;",
      `[undefined, true, { path: "./state/v3" }, { path: "mine" }, false]
        .map((persist) => wrangler.getPlatformProxy({ persist })).join()`,
    );
    expect(paths).toBe("state/own,state/own,state/own,mine,false");
  });

  it("leaves all other exports as they are", ({ expect }) => {
    const code = `module.exports = { getPlatformProxy() {}, get lazy() { throw new Error(); } };
      Object.defineProperty(module.exports, "__esModule", { value: true });`;
    expect(evaluate(code, "wrangler.__esModule")).toBe("true");
    expect(evaluate("module.exports = () => 'other';", "wrangler()")).toBe("other");
  });
});
