/**
 * @module
 * Takes a script through k6's life cycle: setup, one scenario, teardown. Every user of the scenario has evaluated the
 * script before the scenario's clock starts.
 */
import * as z from "zod";
import { parseDurationMs, unsupported } from "./k6-modules.ts";
import type { Job } from "./messages.ts";
import { type CommandResult, sharedIntegers, VirtualUser } from "./virtual-user.ts";

/** The k6 options that the journeys use. */
const optionsSchema = z.strictObject({
  scenarios: z.strictObject({
    load: z.strictObject({
      executor: z.enum(["shared-iterations", "per-vu-iterations"]),
      vus: z.int().positive(),
      iterations: z.int().positive(),
      maxDuration: z.string(),
      exec: z.string(),
    }),
  }),
  setupTimeout: z.string(),
  teardownTimeout: z.string(),
  thresholds: z.strictObject({ checks: z.tuple([z.literal("rate==1")]) }).optional(),
  /** Has no effect, because the generator collects no metrics of its own. */
  systemTags: z.array(z.string()).optional(),
});

type Scenario = z.infer<typeof optionsSchema>["scenarios"]["load"];

/** Runs one script after another. It reuses its threads, but no script sees the variables of an earlier one. */
export class ScriptRunner {
  readonly #users: VirtualUser[] = [];
  readonly #iterations = sharedIntegers(1);
  readonly #print: (line: string) => void;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Rejects if the script throws, times out or misses its threshold. Its threads may then still be running. */
  async run(job: Job): Promise<void> {
    const first = this.#user(0);
    const loaded = await first.perform({ kind: "load", job, id: 0 });
    const parsed = optionsSchema.safeParse(JSON.parse(loaded.json));
    if (!parsed.success) {
      const problems = parsed.error.issues.map(
        ({ path, message }) => `${["options", ...path].join(".")}: ${message}`,
      );
      throw unsupported(`the script's options (${problems.join("; ")})`);
    }
    const { scenarios, setupTimeout, teardownTimeout, thresholds } = parsed.data;
    const call = (name: string, data: string, timeout: string) =>
      within(timeout, name, first.perform({ kind: "call", name, data }));

    const setup = await call("setup", "null", setupTimeout);
    const load = await this.#runScenario(job, scenarios.load, setup.json);
    await first.perform({ kind: "load", job, id: 0 });
    const teardown = await call("teardown", setup.json, teardownTimeout);
    await Promise.all(this.#users.map(({ connections }) => connections.close()));

    const failed = [setup, ...load, teardown].reduce((sum, one) => sum + one.failedChecks, 0);
    if (thresholds !== undefined && failed > 0) throw new Error(`Failed checks: ${failed}.`);
  }

  async #runScenario(job: Job, scenario: Scenario, data: string): Promise<CommandResult[]> {
    const { executor, vus, iterations, maxDuration, exec: name } = scenario;
    const users = Array.from({ length: vus }, (_, index) => this.#user(index));
    await Promise.all(users.map((user, at) => user.perform({ kind: "load", job, id: at + 1 })));
    Atomics.store(this.#iterations, 0, 0);
    const isShared = executor === "shared-iterations";
    const startMs = Date.now();
    const command = { kind: "iterate", name, data, startMs, iterations, isShared } as const;
    return within(maxDuration, "The load", Promise.all(users.map((user) => user.perform(command))));
  }

  #user(index: number): VirtualUser {
    this.#users[index] ??= new VirtualUser(this.#iterations, this.#print);
    return this.#users[index];
  }
}

function within<Result>(duration: string, name: string, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error(`${name} did not end within ${duration}.`));
    const timer = setTimeout(fail, parseDurationMs(duration));
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
