/** @module Describes the control endpoint, for `start --help`. */
import { FAULT_KINDS, type FaultKind } from "../../faults/fault.ts";

const EFFECTS: Readonly<Record<FaultKind, string>> = {
  refuse: "resets the connection before reading the request",
  "drop-request": "reads the request, then resets the connection without applying it",
  "drop-response": "applies the request, then resets the connection",
  hang: "never applies the request or responds. Only the client can end it, even after the fault is removed",
  delay: "waits delayMs before applying the request",
  "delay-response": "applies the request, then waits delayMs",
  duplicate: "applies the request again after delayMs. The client gets the first response",
  error: "returns status and message without applying the request",
  garbage: "applies the request and returns 200 without JSON",
  lag: "keeps a replica delayMs behind its primary",
};

export const CONTROL_HELP = `Faults: send these requests to $CONTROL, with the header "Authorization: Bearer $KEY".
  POST /faults {"target":"main","kind":"drop-response","count":1}
      Injects a fault between the clients and a store. The target is main, a node such as node-1, a shard's server such as
      shard-1-replica-1, postgres (HTTP requests only) or *. Narrow it with skip and count, probability and seed, command
      (a Redis command, or the first word of the SQL), or client (such as isolate-2, with --isolates). The kinds are:
${FAULT_KINDS.map((kind) => `        ${kind.padEnd(15)} ${EFFECTS[kind]}`).join("\n")}
  GET /faults, DELETE /faults
      Lists or removes all faults.
  POST /processes/{target}/{action}
      Applies kill, start, pause, resume, restart or wipe (which deletes the data) to a store or the worker. A killed process
      restarts unless you send {"hold":true}.
  GET /counters
      Returns each store's requests, commands and hanging requests. Unlike Upstash's bill, it counts a script as one command.
  POST /move {"node":"node-1","to":"main","isolates":[2]}
      Imitates a deploy in progress: restarts the Worker, and gives these isolates (default: all) another database for the
      node. DELETE /move undoes it.`;
