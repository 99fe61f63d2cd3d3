import { once } from "node:events";
import { afterAll, beforeAll, describe, it } from "vitest";
import { freeBases, type StartedStack, startStack } from "../processes/started-stack.ts";
import { readRepositoryFile, repositoryPaths } from "../rules/repository-files.ts";
import { useTempDir } from "../temp-dir.ts";
import { countCurlCommands, expectLinesWork, readCurlExamples } from "./readme-examples.ts";

/**
 * The curl commands of the examples and guides call their own apps, which other tests start. The one in the backup
 * workflow calls the user's monitoring service. The rehearsals run the commands of `docs/databases.md`.
 */
const PAGES = repositoryPaths()
  .filter((path) => path.endsWith(".md") || path.endsWith("/curl-examples.sh"))
  .filter(
    (path) =>
      !/^(?:examples\/|docs\/(?:guides\/|databases|getting-started|nightly-backups))/.test(path),
  )
  .filter((path) => readRepositoryFile(path).includes("curl "));

const dataDir = useTempDir();
let running: StartedStack;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir });
});

afterAll(async () => {
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

// The pages run concurrently, because each uses unique names and some of them wait.
describe.concurrent("the curl examples", () => {
  it("are all in a runnable format", async ({ expect }) => {
    for (const page of PAGES) {
      expect([page, (await readCurlExamples(page)).length]).toEqual([
        page,
        await countCurlCommands(page),
      ]);
    }
  });

  for (const page of PAGES) {
    it(`${page}: work twice in a row, on any port and data folder`, async ({ expect }) => {
      const { url, key, faults } = running.stack;
      await expectLinesWork(expect, page, { url, key, control: faults.url, times: 2 });
    });
  }
});
