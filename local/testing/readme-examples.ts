/**
 * @module
 * Runs the curl examples of a Markdown page or a `curl-examples.sh`. In a page, each stands alone in a `sh` block, and a `json`
 * block after it gives the output. In a script, a `# prints:` line does. `…` matches any value and `[…]` any list.
 */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import type { ExpectStatic } from "vitest";

const ROOT = resolve(import.meta.dirname, "../..");
/** Ends a line that asks again and again, which would outlive its test. */
const LINE_TIMEOUT_MS = 50_000;

const IN_PAGE = /^```sh\n(.*curl .+)\n```(?:\n\n```json\n(.+)\n```)?$/gm;
const IN_SCRIPT = /^(?!#)(.*curl .+)(?:\n# prints: (.+))?$/gm;

const run = promisify(execFile);

export interface PageRun {
  /** Of the Worker. */
  readonly url: string;
  readonly key: string;
  /** Of the stack's faults and processes, where one runs. */
  readonly control?: string;
  /** How often all lines run, one time after the other. */
  readonly times: number;
  /** Lines that contain it are skipped. */
  readonly except?: string;
}

/** Runs the lines of a page in their order. Each must print what the page says. */
export async function expectLinesWork(
  expect: ExpectStatic,
  page: string,
  { url, key, control, times, except }: PageRun,
): Promise<void> {
  const lines = (await linesOf(page)).filter(({ command }) => !except || !command.includes(except));
  // For the files that a page keeps in /tmp: another test may run the same page at this moment.
  const cwd = await mkdtemp(join(tmpdir(), "page-"));
  const env = { ...process.env, URL: url, KEY: key, CONTROL: control };
  try {
    for (let time = 1; time <= times; time += 1) {
      for (const { command, printed } of lines) {
        const own = command.replaceAll(" /tmp/", " ./");
        // With a socket as its input, as here, bash may otherwise run the user's ~/.bashrc for every line.
        const args = ["--norc", "-c", own];
        const { stdout } = await run("bash", args, { cwd, env, timeout: LINE_TIMEOUT_MS });
        expect(stdout.trim(), `${page}, time ${time}: ${command}`).toMatch(printed);
      }
    }
  } finally {
    await rm(cwd, { recursive: true });
  }
}

export interface PageLine {
  readonly command: string;
  readonly printed: RegExp;
}

export async function linesOf(page: string): Promise<readonly PageLine[]> {
  const text = await readFile(join(ROOT, page), "utf8");
  const blocks = text.matchAll(page.endsWith(".sh") ? IN_SCRIPT : IN_PAGE);
  return [...blocks].map(([, command = "", printed = ""]) => {
    const pattern = printed
      .replace(/[.*+?^${}()|[\]\\]/g, "\\$&")
      .replaceAll("\\[…\\]", "\\[[^\\]]*\\]")
      .replaceAll("…", '[^"{}]+');
    return { command, printed: new RegExp(`^${pattern}$`) };
  });
}

/** How often a page calls curl, wherever that stands. */
export async function curlsIn(page: string): Promise<number> {
  const text = await readFile(join(ROOT, page), "utf8");
  return [...text.matchAll(/\bcurl (?=-|"|http)/g)].length;
}

/** The TypeScript blocks of a page. */
export async function programsOf(page: string): Promise<readonly string[]> {
  const text = await readFile(join(ROOT, page), "utf8");
  return [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code = ""]) => code);
}
