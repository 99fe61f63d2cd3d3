/** @module Collects the public names of this checkout, in the format that `names.ts` describes. */
import { execFileSync } from "node:child_process";
import { COMMANDS } from "../../cli/commands.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { headingAnchor } from "../pages/heading-anchor.ts";
import { readRepositoryFile, repositoryPaths } from "../rules/repository-files.ts";
import { exportedNames } from "./exported-names.ts";
import type { CurrentNames } from "./names.ts";

const COMMENT = /^\s*(?:\/\/|\/?\*)/;
/** Matches `textSetting(env, "NAME"`, `env["NAME"]` and `env.NAME`. */
const SETTING_READ = /\benv\)?(?:,\s+"|\["|\??\.)([A-Z_]+)/g;

const captures = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(([, captured = ""]) => captured);

export function currentNames(): CurrentNames {
  const manual = manualNames();
  const mentioned = manual.filter(({ isMentioned }) => isMentioned).map(({ name }) => name);
  return {
    promised: [
      ...exportedNames(),
      ...errorCodes(),
      ...settingNames(),
      ...commandNames(),
      ...mentioned,
    ],
    manual: manual.map(({ name }) => name),
  };
}

/** `shared/client/api.test.ts` checks that this page lists exactly the codes that exist. */
function errorCodes(): string[] {
  const page = readRepositoryFile("docs/errors.md");
  return captures(page, /^\| \*\*`(\w+)`\*\*/gm).map((code) => `error ${code}`);
}

/** A setting counts if the manual lists it and the code reads it, so renaming it in either place is a break. */
function settingNames(): string[] {
  const code = productLines(/^(?:shared\/config|local\/cli\/init\/templates)\//).join("\n");
  const read = new Set(captures(code, SETTING_READ));
  const firstCells = captures(readRepositoryFile("docs/configuration.md"), /^\| ([^|]+)/gm);
  const listed = captures(firstCells.join(), /`(\w+)`/g);
  return listed.filter((name) => read.has(name)).map((name) => `setting ${name}`);
}

/** Returns the product's lines of code, without comments. */
function productLines(pathPattern: RegExp): string[] {
  return repositoryPaths()
    .filter((path) => pathPattern.test(path) && !/\btest(?:ing)?\b|^local\/build\//.test(path))
    .flatMap((path) => readRepositoryFile(path).split("\n"))
    .filter((line) => !COMMENT.test(line));
}

function commandNames(): string[] {
  return [...COMMANDS, { name: "bench", module: "loadtest/bench" }].flatMap(({ name, module }) => {
    const args = [`${module}.ts`, "--help"];
    const help = execFileSync(process.execPath, args, { cwd: ROOT, encoding: "utf8" });
    const options = captures(help, /^ {2}((?:-\w, )?--[\w-]+)/gm).flatMap((row) => row.split(", "));
    return [`command ${name}`, ...options.map((option) => `option ${name} ${option}`)];
  });
}

/** A message mentions a heading as `"Lost nodes" in docs/recovery.md`, or as `docs/recovery.md#lost-nodes`. */
function manualNames(): { name: string; isMentioned: boolean }[] {
  const lines = productLines(/\.(?:tsx?|sql|toml)$/).filter((line) => line.includes(".md"));
  return repositoryPaths()
    .filter((path) => path.endsWith(".md") && path.includes("/"))
    .flatMap((page) => {
      const mentions = lines.filter((line) => line.includes(page)).join("\n");
      const anchors = captures(mentions, /\.md#([\w-]+)/g);
      const headings = captures(readRepositoryFile(page), /^#+ (.+)$/gm).map((title) => ({
        name: `heading ${page} ${title}`,
        isMentioned: mentions.includes(`"${title}"`) || anchors.includes(headingAnchor(title)),
      }));
      return [{ name: `page ${page}`, isMentioned: mentions !== "" }, ...headings];
    });
}
