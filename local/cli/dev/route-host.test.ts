import { expect, it } from "vitest";
import { readInvocation } from "../project/invocation.ts";
import { projectFolder } from "../project/test/project-folder.ts";
import { variablesFile } from "./app-variables.ts";
import { cookieDomainWarning } from "./route-host.ts";

it.for([
  ['routes = [{ pattern = "www.shop.example", custom_domain = true }]', "", true],
  ['route = "https://*.shop.example/*"', "", true],
  ['dev.host = "shop.example"', "", true],
  ['route = "shop.example/*"\ndev.host = "localhost"', "", false],
  ['route = "shop.example/*"', "--local-upstream=localhost:8787", false],
  ['route = "workshop.example/*"', "", false],
  ["", "", false],
] as const)("with %j %s, dev names dev.host: %s", ([config, option, isNamed]) => {
  const { dir } = projectFolder({
    "wrangler.toml": config,
    ".dev.vars": "SESSION_COOKIE_DOMAIN=shop.example",
  });
  const invocation = readInvocation(["wrangler", "dev", option], { cwd: dir, env: {} });
  expect(cookieDomainWarning(invocation, variablesFile(invocation))).toEqual(
    isNamed ? expect.stringContaining("dev.host") : null,
  );
});
