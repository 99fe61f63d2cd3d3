/**
 * @module
 * The routes of the control endpoint. `control-help.ts` describes them for users.
 *
 * | request | response |
 * |---|---|
 * | `POST /faults` FaultSpec | 201 Fault |
 * | `GET /faults` | 200 `{faults}` |
 * | `DELETE /faults`, `DELETE /faults/{id}` | 200 `{removed}` |
 * | `GET /processes` | 200 `{processes}` |
 * | `POST /processes/{id}/{action}` | 200 the process |
 * | `POST /move` `{node, to, isolates?}`, `DELETE /move` | 200 the restarted Worker |
 * | `GET /counters` | 200 `{counters}`, omitting processes that are down |
 * | `POST /counters/reset` | 200 `{}` |
 *
 * Errors are `{status, detail}`. After a wipe, a replica resyncs from its primary, `postgres` has empty tables, and
 * `worker` has empty Durable Objects. A replica does not follow a wiped primary until it is wiped too. An action on
 * `postgres` also applies to `postgres-server`.
 *
 * Up to 100 faults can be active.
 */
import type { TargetCounters } from "../processes/ipc-channel.ts";
import type { ManagedProcess } from "../processes/managed-process.ts";
import type { Topology } from "../topology.ts";
import { parseNodeMove } from "../worker/node-move.ts";
import type { ActiveFaults } from "./active-faults.ts";
import {
  type ControlHandler,
  type ControlReply,
  type ControlRequest,
  problem,
} from "./control-server.ts";

const ACTIONS = ["kill", "pause", "resume", "restart", "start", "wipe"] as const;
type Action = (typeof ACTIONS)[number];
/** These actions make a process lose track of which faults have reached their `count`. */
const ACTIONS_RESETTING_HITS: readonly Action[] = ["kill", "restart", "wipe"];

export interface ControlContext {
  readonly processes: ReadonlyMap<string, ManagedProcess>;
  readonly faults: ActiveFaults;
  readonly topology: Topology;
  /** Called after a wiped process has restarted. */
  readonly afterWipe: (process: ManagedProcess) => Promise<void>;
}

export function controlRoutes(context: ControlContext): ControlHandler {
  return async (request) => {
    const [resource, ...rest] = request.path;
    switch (resource) {
      case "faults":
        return faultRoutes(context.faults, request, rest);
      case "processes":
        return processRoutes(context, request, rest);
      case "move":
        return moveRoute(context, request);
      case "counters":
        return counterRoutes(context, request, rest);
      default:
        return problem(404, "Unknown path. Use /faults, /processes, /move or /counters.");
    }
  };
}

async function faultRoutes(
  faults: ActiveFaults,
  { method, body }: ControlRequest,
  [id, ...more]: readonly string[],
): Promise<ControlReply> {
  if (more.length > 0) return problem(404, "Unknown path. Use /faults or /faults/{id}.");
  if (id !== undefined) {
    if (method !== "DELETE")
      return problem(405, "A single fault can only be deleted: use DELETE.", ["DELETE"]);
    const isRemoved = await faults.remove(id);
    return isRemoved
      ? { status: 200, body: { removed: 1 } }
      : problem(404, `There is no fault ${id}. GET /faults lists the active ones.`);
  }
  switch (method) {
    case "GET":
      return { status: 200, body: { faults: await faults.list() } };
    case "DELETE":
      return { status: 200, body: { removed: await faults.clear() } };
    case "POST":
      return addFault(faults, body);
    default:
      return problem(405, "Use GET to list faults, POST to add one, DELETE to delete all.", [
        "GET",
        "POST",
        "DELETE",
      ]);
  }
}

async function addFault(faults: ActiveFaults, spec: unknown): Promise<ControlReply> {
  try {
    return { status: 201, body: await faults.add(spec) };
  } catch (error) {
    if (error instanceof Error && error.name === "FaultSpecError")
      return problem(400, error.message);
    throw error;
  }
}

async function processRoutes(
  context: ControlContext,
  { method, body }: ControlRequest,
  [id, action, ...more]: readonly string[],
): Promise<ControlReply> {
  const { processes } = context;
  if (id === undefined) {
    if (method !== "GET")
      return problem(405, "The list of processes can only be read: use GET.", ["GET"]);
    return {
      status: 200,
      body: { processes: [...processes.values()].map((managed) => managed.snapshot()) },
    };
  }
  const process = processes.get(id);
  if (process === undefined) {
    return problem(
      404,
      `There is no process ${id}. The processes are ${[...processes.keys()].join(", ")}.`,
    );
  }
  if (action === undefined) {
    if (method !== "GET")
      return problem(
        405,
        "A process can only be read here: use GET, or POST /processes/{id}/{action}.",
        ["GET"],
      );
    return { status: 200, body: process.snapshot() };
  }
  const validAction = ACTIONS.find((managed) => managed === action);
  if (validAction === undefined || more.length > 0) {
    return problem(404, `There is no action ${action}. The actions are ${ACTIONS.join(", ")}.`);
  }
  if (method !== "POST") return problem(405, "Use POST for an action.", ["POST"]);
  const rejection = await performAction(context, process, validAction, body);
  return rejection ?? { status: 200, body: process.snapshot() };
}

/** Performs the action. Resolves with `null` on success, or with an error response if the action is rejected. */
async function performAction(
  { processes, faults, afterWipe }: ControlContext,
  process: ManagedProcess,
  action: Action,
  body: unknown,
): Promise<ControlReply | null> {
  const { id, state } = process.snapshot();
  const hold = readHold(action, body);
  if (hold === null) {
    return problem(
      400,
      action === "kill"
        ? 'The body of kill must be empty, {"hold":true} or {"hold":false}.'
        : `${action} takes no body.`,
    );
  }
  if (process.isUp && ACTIONS_RESETTING_HITS.includes(action)) await faults.forgetExhausted();
  const parts = [...processes.values()].filter(({ plan }) => plan.partOf === id);
  const affectedProcesses = [...parts, process];
  switch (action) {
    case "kill":
      for (const managed of affectedProcesses) await managed.kill({ isHeld: hold });
      return null;
    case "pause":
      if (state !== "up")
        return problem(409, `${id} is ${state}. Only a process that is up can be paused.`);
      for (const managed of affectedProcesses) managed.pause();
      return null;
    case "resume":
      if (state !== "paused")
        return problem(409, `${id} is ${state}. Only a paused process can be resumed.`);
      for (const managed of affectedProcesses) managed.resume();
      return null;
    case "start":
      for (const managed of affectedProcesses) await managed.start();
      return null;
    case "restart":
      for (const managed of affectedProcesses) await managed.restart();
      return null;
    case "wipe":
      if (affectedProcesses.every(({ plan }) => plan.wipe === undefined))
        return problem(409, `${id} has no data to wipe.`);
      for (const managed of affectedProcesses) await managed.wipe();
      await afterWipe(process);
      return null;
  }
}

/** Reads the `hold` option of `kill`. Returns `null` if the body is invalid for the action. */
function readHold(action: Action, body: unknown): boolean | null {
  if (body === undefined) return false;
  if (typeof body !== "object" || body === null || Array.isArray(body)) return null;
  const { hold = false, ...unknownFields } = body as { hold?: unknown };
  if (Object.keys(unknownFields).length > 0 || typeof hold !== "boolean") return null;
  return action === "kill" || !("hold" in body) ? hold : null;
}

async function moveRoute(
  { processes, topology }: ControlContext,
  { method, body }: ControlRequest,
): Promise<ControlReply> {
  if (method !== "POST" && method !== "DELETE")
    return problem(405, "Use POST to move a node, and DELETE to undo that.", ["POST", "DELETE"]);
  const worker = processes.get("worker");
  if (worker?.plan.moveNode === undefined)
    return problem(409, "This stack's Worker runs in Wrangler. Edit its REDIS_NODES instead.");
  const move = method === "POST" ? parseNodeMove(body, topology) : null;
  if (typeof move === "string") return problem(400, move);
  worker.plan.moveNode(move);
  await worker.restart();
  return { status: 200, body: worker.snapshot() };
}

async function counterRoutes(
  { processes }: ControlContext,
  { method }: ControlRequest,
  [reset, ...more]: readonly string[],
): Promise<ControlReply> {
  const countingProcesses = [...processes.values()].filter(
    ({ plan }) => plan.kind === "gateway" || plan.kind === "postgres",
  );
  if (reset === undefined) {
    if (method !== "GET")
      return problem(
        405,
        "Counters can only be read: use GET, or POST /counters/reset to reset them.",
        ["GET"],
      );
    const counters: Record<string, TargetCounters> = {};
    for (const process of countingProcesses) {
      const reply = await process.sendRequest({ type: "counters" }).catch(() => null);
      Object.assign(counters, reply?.counters);
    }
    return { status: 200, body: { counters } };
  }
  if (reset !== "reset" || more.length > 0)
    return problem(404, "Unknown path. Use /counters or /counters/reset.");
  if (method !== "POST") return problem(405, "Use POST to reset the counters.", ["POST"]);
  await Promise.allSettled(
    countingProcesses.map((process) => process.sendRequest({ type: "reset-counters" })),
  );
  return { status: 200, body: {} };
}
