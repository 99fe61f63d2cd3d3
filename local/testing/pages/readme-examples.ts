/**
 * @module
 * Runs the curl examples of a Markdown page or a `curl-examples.sh`. In a page, each example has its own `sh` block,
 * and a following `json` block gives the expected output. In a script, a `# prints:` line gives it. `…` matches any
 * value, and `[…]` matches any list. A `text` block instead shows the output in another situation, such as an outage, so
 * the command only has to succeed and print something.
 */
import { execFile } from "node:child_process";
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ExpectStatic } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";

/** Stops an example that polls in a loop, which would otherwise outlive its test. */
const LINE_TIMEOUT_MS = 50_000;

const IN_PAGE = /^```sh\n(.*curl .+)\n```(?:\n\n```json\n(.+)\n```|(\n\n```text))?$/gm;
const IN_SCRIPT = /^(?!#)(.*curl .+)(?:\n# prints: (.+))?$/gm;

const run = promisify(execFile);

export interface PageRun {
  /** The Worker's URL. */
  readonly url: string;
  readonly key: string;
  /** The URL of the stack's control endpoint, if a stack is running. */
  readonly control?: string;
  /** How many times the whole sequence of examples runs. */
  readonly times: number;
  /** Examples that contain this text are skipped. */
  readonly except?: string;
}

/** Runs a page's examples in order, and asserts that each prints the documented output. */
export async function expectLinesWork(
  expect: ExpectStatic,
  page: string,
  { url, key, control, times, except }: PageRun,
): Promise<void> {
  const lines = (await readCurlExamples(page)).filter(
    ({ command }) => !except || !command.includes(except),
  );
  // Replaces /tmp in the examples, because another test may run the same page concurrently.
  await using temp = await mkdtempDisposable(join(tmpdir(), "page-"));
  const cwd = temp.path;
  const env = { ...process.env, URL: url, KEY: key, KV_KEY: key, CONTROL: control };
  for (let time = 1; time <= times; time += 1) {
    for (const { command, printed } of lines) {
      const own = command.replaceAll(" /tmp/", " ./");
      // Without --norc, bash may run the user's ~/.bashrc for every example, because its input is a socket.
      const args = ["--norc", "-c", own];
      const { stdout } = await run("bash", args, { cwd, env, timeout: LINE_TIMEOUT_MS });
      expect(stdout.trim(), `${page}, time ${time}: ${command}`).toMatch(printed);
    }
  }
}

export interface PageLine {
  readonly command: string;
  readonly printed: RegExp;
}

export async function readCurlExamples(page: string): Promise<readonly PageLine[]> {
  const text = await readFile(join(ROOT, page), "utf8");
  const blocks = text.matchAll(page.endsWith(".sh") ? IN_SCRIPT : IN_PAGE);
  return [...blocks].map(([, command = "", printed = "", isIllustrated]) => {
    if (isIllustrated) return { command, printed: /./ };
    const pattern = printed
      .replace(/[.*+?^${}()|[\]\\]/g, "\\$&")
      .replaceAll("\\[…\\]", "\\[[^\\]]*\\]")
      .replaceAll('"cursor":…', '"cursor":(?:null|"[^"]+")')
      .replaceAll("…", '[^"{}]+');
    return { command, printed: new RegExp(`^${pattern}$`) };
  });
}

export async function countCurlCommands(page: string): Promise<number> {
  const text = await readFile(join(ROOT, page), "utf8");
  return [...text.matchAll(/\bcurl (?=-|"|http)/g)].length;
}

/** The TypeScript blocks of a page. */
export async function readCodeBlocks(page: string): Promise<readonly string[]> {
  const text = await readFile(join(ROOT, page), "utf8");
  return [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code = ""]) => code);
}
