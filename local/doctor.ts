/**
 * @module
 * `npm run doctor`: lists what is missing on this machine, each with the command that fixes it. Exits with 1 when
 * `npm start` or `npm test` cannot work.
 */
import { resolve } from "node:path";
import { readCommandLine } from "./command/command-line.ts";
import { commandText, DATA_DIR } from "./command/install-location.ts";
import { examine, type Finding } from "./doctor/checks.ts";
import { k6 } from "./doctor/k6.ts";
import { ensureRedisServer } from "./doctor/redis-server.ts";

const AS_FOR_START = `as for ${commandText("start")}`;
const GRADES: Readonly<Record<Finding["grade"], string>> = {
  fine: "ok     ",
  missing: "MISSING",
  optional: "no     ",
};

const { options } = readCommandLine({
  usage: commandText("doctor"),
  summary: "Lists what is missing on this machine, and the command that fixes it.",
  options: {
    install: {
      kind: "flag",
      help: "install redis-server and k6, if that is possible without sudo",
    },
    port: { kind: "number", value: "N", default: 8787, help: AS_FOR_START },
    "redis-port": { kind: "number", value: "N", default: 7400, help: AS_FOR_START },
    data: { kind: "text", value: "DIR", help: AS_FOR_START },
  },
});
const say = (line: string) => process.stdout.write(`${line}\n`);
if (options.install) {
  await ensureRedisServer(say);
  // Ctrl-C ends this process together with the build.
  await k6(say, new AbortController().signal).catch((error: Error) => say(error.message));
}
const findings = await examine({
  dataDir: resolve(options.data ?? DATA_DIR),
  bases: { port: options.port, redisPort: options["redis-port"] },
  argv: process.argv.slice(2).filter((argument) => argument !== "--install"),
});
const width = Math.max(...findings.map(({ subject }) => subject.length));
for (const { subject, grade, detail, fix } of findings) {
  say(`${GRADES[grade]}  ${subject.padEnd(width)}  ${detail}`);
  if (fix !== null) say(`${" ".repeat(width + 9)}to fix it: ${fix}`);
}
if (findings.some(({ grade }) => grade === "missing")) process.exitCode = 1;
