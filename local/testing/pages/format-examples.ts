/** @module Formats the code examples of pages and docstrings with Biome, in one run for all of them. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../command-support/install-location.ts";
import type { SourceFile } from "../rules/house-rules.ts";

interface Block {
  readonly start: number;
  readonly end: number;
  readonly language: string;
  /** What each line starts with in the file: indentation, or the margin of a docstring. */
  readonly margin: string;
}

/** `json` blocks show output, and `from:` marks an excerpt, so both must stay as they are. */
const FENCED = /^( *)```(ts|tsx|js|jsonc)\n([\s\S]*?)^\1```$(\n+<!-- from: )?/dgm;
const IN_DOCSTRING = /^( *\*) @example\n((?:\1(?: (?!@).*)?\n)+)/dgm;

/** The API reference is generated from the docstrings. */
const isPage = (path: string) =>
  (path.endsWith(".md") && !path.startsWith("docs/api/")) || path === "local/build/llms-app.txt";

export const canHaveExamples = (path: string): boolean => isPage(path) || path.endsWith(".ts");

function findBlocks({ path, text }: SourceFile): Block[] {
  if (isPage(path)) {
    return [...text.matchAll(FENCED)].flatMap((match) => {
      const [, margin = "", language = "", , excerpt] = match;
      const [start = 0, end = 0] = match.indices?.[3] ?? [];
      return excerpt === undefined ? { start, end, language, margin } : [];
    });
  }
  return [...text.matchAll(IN_DOCSTRING)].map((match) => {
    const [start = 0, end = 0] = match.indices?.[2] ?? [];
    return { start, end, language: "ts", margin: `${match[1]} ` };
  });
}

const mapLines = (code: string, change: (line: string) => string) =>
  `${code.trimEnd().split("\n").map(change).join("\n")}\n`;

/** Returns the files whose examples change, with their new text. Throws if an example does not parse. */
export function formatExamples(files: readonly SourceFile[]): SourceFile[] {
  const folder = mkdtempSync(join(tmpdir(), "examples-"));
  try {
    const found = files.map((file) => ({
      file,
      blocks: findBlocks(file).map((block) => {
        // Biome's errors name this copy, so its name tells where the example is.
        const line = file.text.slice(0, block.start).split("\n").length;
        const name = `${file.path.replaceAll("/", "__")}-line-${line}.${block.language}`;
        const code = file.text.slice(block.start, block.end);
        const copy = join(folder, name);
        writeFileSync(
          copy,
          mapLines(code, (text) => text.slice(block.margin.length)),
        );
        return { ...block, copy };
      }),
    }));
    runBiome(folder);
    return found.flatMap(({ file, blocks }) => {
      const text = blocks.reduceRight((whole, { start, end, margin, copy }) => {
        const code = mapLines(readFileSync(copy, "utf8"), (line) => (margin + line).trimEnd());
        return whole.slice(0, start) + code + whole.slice(end);
      }, file.text);
      return text === file.text ? [] : { path: file.path, text };
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function runBiome(folder: string): void {
  const { formatter } = JSON.parse(readFileSync(join(ROOT, "biome.json"), "utf8"));
  writeFileSync(join(folder, "biome.json"), JSON.stringify({ formatter }));
  const { status, stderr, error } = spawnSync(
    join(ROOT, "node_modules/.bin/biome"),
    ["format", "--write", "--colors=off", "--max-diagnostics=none"],
    { cwd: folder, encoding: "utf8" },
  );
  if (status !== 0) throw new Error(`Biome cannot format an example:\n${error ?? stderr}`);
}
