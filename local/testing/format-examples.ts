/**
 * @module
 * `npm run format:examples`: formats the code examples in the pages and docstrings.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readCommandLine } from "../command-support/command-line.ts";
import { ROOT } from "../command-support/install-location.ts";
import { canHaveExamples, formatExamples } from "./pages/format-examples.ts";
import { readRepositoryFile, repositoryPaths } from "./rules/repository-files.ts";

readCommandLine({
  usage: "npm run format:examples",
  summary: "Formats the code examples in the pages and docstrings with Biome.",
  options: {},
});

const files = repositoryPaths()
  .filter(canHaveExamples)
  .map((path) => ({ path, text: readRepositoryFile(path) }));
for (const { path, text } of formatExamples(files)) {
  writeFileSync(join(ROOT, path), text);
  console.log(`Formatted ${path}`);
}
