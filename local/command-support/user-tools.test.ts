import { join } from "node:path";
import { expect, it } from "vitest";
import { type Files, projectFolder } from "../cli/project/test/project-folder.ts";
import { packageManager, USER_NODE_VARIABLE, userNodeVersion } from "./user-tools.ts";

it.for([
  [{}, process.versions.node],
  [{ npm_config_user_agent: "pnpm/10.8.0" }, process.versions.node],
  [{ npm_config_user_agent: "npm/10.8.2 node/v20.20.2 linux x64" }, "20.20.2"],
  [{ npm_config_user_agent: "bun/1.3.0 node/v22.19.0", [USER_NODE_VARIABLE]: "22.9.0" }, "22.9.0"],
] as const)("finds the user's Node in %j", ([env, version]) => {
  expect(userNodeVersion(env)).toBe(version);
});

it.for<[Files, string]>([
  [{ "pnpm-workspace.yaml": "" }, "pnpm"],
  [{ "package.json": '{"workspaces":["apps/*"]}', "bun.lockb": "" }, "bun"],
  [{ "package.json": '{"workspaces":["apps/*"],"packageManager":"yarn@4.0.0"}' }, "yarn"],
  [{ "apps/api/yarn.lock": "" }, "yarn"],
  [{ "pnpm-workspace.yaml": "", "apps/api/package-lock.json": "" }, "npm"],
  [{ "yarn.lock": "" }, "npm"],
])("finds the package manager of apps/api in %j", ([files, manager]) => {
  expect(packageManager(join(projectFolder(files).dir, "apps/api"))).toBe(manager);
});
