import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { closestMatch, parseCommandLine } from "./command-line.ts";
import { ROOT } from "./install-location.ts";

const COMMAND = {
  usage: "npm start",
  summary: "Starts things.",
  options: {
    port: { kind: "number", value: "N", default: 8787, help: "a port" },
    data: { kind: "text", value: "DIR", help: "a folder" },
    env: { kind: "text", value: "NAME", canBeEmpty: true, help: "a name, or none" },
    times: { kind: "number", value: "N", range: [1, 3], help: "a few" },
    with: { kind: "text", value: "A,B", isList: true, help: "some names" },
    quiet: { kind: "flag", short: "q", help: "say less" },
  },
} as const;
const OPEN = {
  ...COMMAND,
  operands: { name: "files", help: "some files" },
  passedOn: "for another program",
} as const;

describe("parseCommandLine", () => {
  it("reads options and fills in defaults", ({ expect }) => {
    expect(parseCommandLine(COMMAND, ["--data", "x", "-q"])).toMatchObject({
      kind: "run",
      options: { port: 8787, data: "x", quiet: true },
    });
    expect(parseCommandLine(COMMAND, ["--port=9000"])).toMatchObject({
      options: { port: 9000, data: null, quiet: false },
    });
    expect(parseCommandLine(COMMAND, ["--env", "", "--times", "3"])).toMatchObject({
      options: { env: "", times: 3 },
    });
  });

  it("accepts a repeated option if no value is lost", ({ expect }) => {
    const argv = ["--data", "a", "--data=a", "-q", "-q", "--with", "b", "--with", "c,d"];
    expect(parseCommandLine(COMMAND, argv)).toMatchObject({
      options: { data: "a", with: "b,c,d" },
      given: new Set(["data", "quiet", "with"]),
    });
  });

  it("handles --help in any position, and lists every option with its default", ({ expect }) => {
    const outcome = parseCommandLine(OPEN, ["--nonsense", "--help"]);
    expect(outcome.kind).toBe("help");
    const text = outcome.kind === "help" ? outcome.text : "";
    for (const part of [
      "--port N",
      "(default 8787)",
      "--data DIR",
      "-q, --quiet",
      "files",
      "-- …",
    ]) {
      expect(text).toContain(part);
    }
  });

  it.for([
    [["--prot", "1"], "Unknown option --prot. Did you mean --port?"],
    [["--zzzzzzzzz"], "Unknown option --zzzzzzzzz."],
    [["--constructor"], "Unknown option --constructor."],
    [["--port"], "--port needs a value: --port N"],
    [["--port="], "--port needs a value: --port N"],
    [["--data", "--quiet"], "--data needs a value: --data DIR"],
    [["--port", "80x"], '--port needs a whole number, got "80x".'],
    [["--data", ""], "--data needs a value: --data DIR"],
    [["--times", "9"], "--times must be between 1 and 3, not 9."],
    [["--quiet=yes"], "--quiet takes no value."],
    [["--data", "a", "--data=b"], "--data is given more than once. Keep only one."],
    [["--port", "8787", "--port", "1"], "--port is given more than once. Keep only one."],
    [["stray"], 'Unexpected argument "stray".'],
  ] as const)("rejects %j with the message %s", ([argv, message], { expect }) => {
    expect(parseCommandLine(COMMAND, argv)).toEqual({ kind: "wrong", message });
  });

  it("prints the package's version for --version", ({ expect }) => {
    const text = `${JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version}\n`;
    expect(parseCommandLine(COMMAND, ["--version"])).toEqual({ kind: "help", text });
  });

  it("forwards everything after -- to the other program, including --help", ({ expect }) => {
    expect(parseCommandLine(OPEN, ["a", "--", "--help", "b"])).toMatchObject({
      kind: "run",
      operands: ["a"],
      passedOn: ["--help", "b"],
    });
  });
});

describe("closestMatch", () => {
  it("suggests a similar name, or none if no name is close", ({ expect }) => {
    expect(closestMatch("redis-prt", ["port", "redis-port", "data"])).toBe("redis-port");
    expect(closestMatch("xyz", ["redis-port"])).toBeNull();
    expect(closestMatch("port", [])).toBeNull();
  });
});
