/**
 * @module
 * The `console` command: opens the console's data views on a Worker with the tooling mount, or on the service. It imports no
 * package, so that the installed package runs it without installing anything.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { PLAIN_NAME, PLAIN_NAME_RULE } from "../../../shared/kernel/name-rule.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import { onStopSignal } from "../../command-support/stop-signals.ts";
import {
  findService,
  KEY_VARIABLE,
  ServiceNotFoundError,
  TARGET_OPTIONS,
} from "../target/find-service.ts";
import { findTarget, TargetError } from "../target/find-target.ts";
import { startConsole } from "./server.ts";

const EXIT = { failed: 1, usage: 2 } as const;

const { options } = readCommandLine({
  usage: commandText("console"),
  summary: "Opens a console on the data of your Worker, local or deployed, until Ctrl-C.",
  options: {
    ...TARGET_OPTIONS,
    tenant: {
      kind: "text",
      value: "NAME",
      help: "show only this tenant. Any but the API key's own needs the operator scope",
      problem: (name) => (PLAIN_NAME.test(name) ? null : PLAIN_NAME_RULE),
    },
    port: {
      kind: "number",
      value: "PORT",
      range: [1, 65_535],
      help: "the console's port on 127.0.0.1 (default: any free one)",
    },
    data: { kind: "text", value: "DIR", help: `as for ${commandText("start")}` },
  },
  more: `The Worker needs the mount from edge-kv-patterns/tooling. The key's scopes decide what you can change: read only browses, without the payloads, keys and errors of messages.
If the key lists the operator scope, you can switch tenants on the page, unless you pass --tenant.
If the mount is not at /_kv, include its path in --target.
A bulk action covers what its dialog has counted: dead letters and sessions that arrive later are left alone, and a topic or
board that has grown is not deleted. Correcting a score changes only the ranking that you have chosen. Limiters with their own
database are not listed.
The key stays in this process. The printed link has a token instead, which is valid until the command ends.
Exit code: 0 stopped, ${EXIT.failed} the Worker or the port cannot be used, ${EXIT.usage} invalid arguments.`,
});

try {
  const target = await findTarget(findService(options));
  const { link, close } = await startConsole({
    ...target,
    port: options.port ?? undefined,
    tenant: options.tenant ?? undefined,
  });
  onStopSignal(() => void close());
  const served = target.mount === null ? "the full service" : target.patterns.join(", ");
  if (process.env[KEY_VARIABLE] && options.target === null && options.key === null)
    process.stdout.write(
      `Using the development key: ${KEY_VARIABLE} applies only with --target.\n`,
    );
  process.stdout.write(
    `Connected to ${target.url} (${served}).\n\nConsole: ${link}\n\nPress Ctrl-C to stop.\n`,
  );
} catch (error) {
  const isPortTaken = asRecord(error)["code"] === "EADDRINUSE";
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(
    `${isPortTaken ? `Port ${options.port} is in use. Choose another --port, or omit it.` : message}\n`,
  );
  const isUsage =
    error instanceof ServiceNotFoundError ||
    (error instanceof TargetError && error.reason === "bad_url");
  process.exitCode = isUsage ? EXIT.usage : EXIT.failed;
}
