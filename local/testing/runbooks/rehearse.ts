/**
 * @module
 * Rehearsals follow a runbook with the commands that its page prints. Each one causes the fault, sees the page's test of
 * success fail, follows the steps, repeats them as people do, and then checks that test and the data.
 */
import { afterAll, describe, expect, test } from "vitest";
import { Deployment } from "./deployment.ts";
import { NOT_REHEARSED } from "./not-rehearsed.ts";
import { Procedure } from "./procedures.ts";

/** Gives each test a deployment of its own, as `app`. Rehearsals run concurrently, so use the `expect` of the context. */
export const it = test.extend<{ app: Deployment }>({
  async app({ task }, use) {
    const app = await Deployment.create();
    await use(app);
    if (task.result?.state === "fail")
      console.error(
        `The Worker's log in "${task.name}" ends with:\n${app.log.slice(-15).join("\n")}`,
      );
    await app.close();
  },
});

/** Declares the rehearsals of one section. Together, they must run every command in it. */
export function rehearse(
  page: string,
  heading: string,
  declare: (procedure: Procedure) => void,
): void {
  describe(heading, { concurrent: true }, () => {
    const procedure = Procedure.of(page, heading);
    declare(procedure);

    // biome-ignore lint/correctness/noEmptyPattern: Vitest requires the fixtures to be destructured
    afterAll(({}, suite) => {
      // A rehearsal that failed or was filtered out has not reached its commands.
      if (suite.tasks.some(({ result }) => result?.state !== "pass")) return;
      const excused = NOT_REHEARSED[page]?.commands ?? {};
      const untaken = procedure.untakenCommands().filter((command) => !(command in excused));
      expect(untaken, "Run these commands, or list them in not-rehearsed.ts").toEqual([]);
    });
  });
}
