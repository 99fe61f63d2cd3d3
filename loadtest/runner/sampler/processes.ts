/**
 * @module
 * Reads CPU time and memory of the processes on this machine: from `/proc` on Linux, from `ps` elsewhere.
 *
 * CPU time is cumulative and has a resolution of 10 ms. Memory is the resident set, in which shared pages count for each
 * process.
 */
import { execFile, execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { promisify } from "node:util";
import { CLOUD_LOCALE_ENV } from "../../../local/command-support/shell-environment.ts";
import { tryReadText } from "../../../local/command-support/state-file.ts";

export interface ProcessInfo {
  readonly pid: number;
  readonly parentPid: number;
  readonly command: string;
  readonly cpuMs: number;
  readonly rssKib: number;
  /** Stopped by a signal. */
  readonly isStopped: boolean;
}

export interface ProcessReader {
  /** Returns every process with its full command line. */
  all(): Promise<readonly ProcessInfo[]>;
  /** Returns the given processes without command lines, except those that have ended. */
  some(pids: Iterable<number>): Promise<readonly ProcessInfo[]>;
}

export const processReader = (): ProcessReader =>
  process.platform === "linux" ? linuxReader() : psReader();

function linuxReader(): ProcessReader {
  const ticksPerSecond = getconf("CLK_TCK", 100);
  const pageKib = getconf("PAGESIZE", 4_096) / 1_024;
  const read = (pid: number): ProcessInfo | null => {
    const stat = tryReadText(`/proc/${pid}/stat`);
    return stat === null ? null : parseStat(stat, { ticksPerSecond, pageKib });
  };
  return {
    async all() {
      return readdirSync("/proc")
        .filter((name) => /^\d+$/.test(name))
        .flatMap((name) => {
          const info = read(Number(name));
          if (info === null) return [];
          const command = tryReadText(`/proc/${name}/cmdline`)?.replaceAll("\0", " ").trim();
          return [{ ...info, command: command || info.command }];
        });
    },
    async some(pids) {
      return [...pids].flatMap((pid) => read(pid) ?? []);
    },
  };
}

/** Parses `/proc/<pid>/stat` (see proc(5)). The name in parentheses may contain any character. */
export function parseStat(
  stat: string,
  { ticksPerSecond, pageKib }: { readonly ticksPerSecond: number; readonly pageKib: number },
): ProcessInfo | null {
  const open = stat.indexOf("(");
  const close = stat.lastIndexOf(")");
  if (open === -1 || close === -1) return null;
  const fields = stat.slice(close + 2).split(" ");
  const numberAt = (index: number) => Number(fields[index]);
  return {
    pid: Number(stat.slice(0, open)),
    parentPid: numberAt(1),
    command: stat.slice(open + 1, close),
    cpuMs: ((numberAt(11) + numberAt(12)) / ticksPerSecond) * 1_000,
    rssKib: Math.round(numberAt(21) * pageKib),
    isStopped: fields[0] === "T",
  };
}

const PS_COLUMNS = "pid=,ppid=,rss=,state=,time=,command=";

function psReader(): ProcessReader {
  const run = promisify(execFile);
  const all = async () => {
    const { stdout } = await run("ps", ["-axo", PS_COLUMNS], {
      maxBuffer: 16 * 1_024 * 1_024,
      env: { ...process.env, ...CLOUD_LOCALE_ENV },
    });
    return stdout.split("\n").flatMap((line) => parsePsLine(line) ?? []);
  };
  return {
    all,
    async some(pids) {
      const pidSet = new Set(pids);
      return (await all()).filter((info) => pidSet.has(info.pid));
    },
  };
}

export function parsePsLine(line: string): ProcessInfo | null {
  const match = /^\s*(\d+)\s+(\d+)\s+(\d+)\s+(\S+)\s+([\d:.-]+)\s+(.*)$/.exec(line);
  if (!match) return null;
  const [, pid, parentPid, rssKib, state = "", time = "", command = ""] = match;
  return {
    pid: Number(pid),
    parentPid: Number(parentPid),
    command,
    cpuMs: parseCpuTimeMs(time),
    rssKib: Number(rssKib),
    isStopped: state.startsWith("T"),
  };
}

/** Parses a time of the form `[[days-]hours:]minutes:seconds[.hundredths]`. */
function parseCpuTimeMs(text: string): number {
  const [clock = "", days] = text.split("-").reverse();
  const seconds = clock.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
  return Math.round((seconds + Number(days ?? 0) * 86_400) * 1_000);
}

function getconf(name: string, fallback: number): number {
  try {
    return Number(execFileSync("getconf", [name], { encoding: "utf8" })) || fallback;
  } catch {
    return fallback;
  }
}
