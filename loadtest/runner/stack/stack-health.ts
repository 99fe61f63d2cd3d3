/** @module Checks a running stack before it is measured, because the console's demos can leave a database dead. */
import * as z from "zod";
import { UsageError } from "../../../local/command-support/command-error.ts";
import type { StackFile } from "../../../local/stack/stack-file.ts";
import { controlStack } from "./control-stack.ts";

const processesSchema = z.array(z.object({ id: z.string(), state: z.string() }));
const faultsSchema = z.array(z.object({ target: z.string(), kind: z.string() }));

/** @throws UsageError, which names the repair, if a process is not running or a fault is active */
export async function requireHealthyStack(stack: StackFile | null): Promise<void> {
  if (stack === null) return;
  const list = async (name: string) =>
    (await controlStack(stack, { method: "GET", path: `/${name}` }))[name];
  const down = processesSchema.parse(await list("processes")).filter(({ state }) => state !== "up");
  const faults = faultsSchema.parse(await list("faults"));
  const problems = [
    ...down.map(({ id, state }) => `${id} is ${state === "held" ? "stopped" : state}`),
    ...faults.map(({ target, kind }) => `the fault "${kind}" is active on ${target}`),
  ];
  if (problems.length === 0) return;
  const curl = (method: "POST" | "DELETE", path: string) =>
    `  curl -X ${method} ${stack.faults.url}${path} -H "Authorization: Bearer $KEY"`;
  throw new UsageError(
    [
      `The local stack at ${stack.url} cannot be measured: ${problems.join(", ")}.`,
      "Restart the stack, or repair it with the KEY that it printed:",
      ...down.map(({ id, state }) =>
        curl("POST", `/processes/${id}/${state === "paused" ? "resume" : "start"}`),
      ),
      ...(faults.length === 0 ? [] : [curl("DELETE", "/faults")]),
    ].join("\n"),
  );
}
