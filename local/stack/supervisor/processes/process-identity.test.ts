import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

/** Evaluates the expression as on a Mac in this time zone, where start times come from `ps`. */
function onMac(timeZone: string, expression: string): string {
  const script = `
    const { identify, isRunning } = await import(${JSON.stringify(new URL("./process-identity.ts", import.meta.url))});
    Object.defineProperty(process, "platform", { value: "darwin" });
    process.stdout.write(JSON.stringify(${expression}));`;
  const env = { ...process.env, TZ: timeZone };
  return `${execFileSync(process.execPath, ["--input-type=module", "-e", script], { env })}`;
}

it("recognizes a process from another time zone", { tags: "ps" }, () => {
  const identity = onMac("JST-9", `identify(${process.pid})`);
  expect(onMac("EST5", `isRunning(${identity})`)).toBe("true");
});

it("recognizes a process that 0.7.0 recorded in local time", { tags: "ps" }, () => {
  const env = { ...process.env, TZ: "JST-9" };
  const startedAt =
    `${execFileSync("ps", ["-o", "lstart=", "-p", `${process.pid}`], { env })}`.trim();
  const records = [startedAt, "another time"].map((one) => ({ pid: process.pid, startedAt: one }));
  expect(onMac("JST-9", `${JSON.stringify(records)}.map(isRunning)`)).toBe("[true,false]");
});
