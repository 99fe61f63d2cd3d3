/**
 * @module
 * Runs repository-wide rules as tests. Each rule has a reason, and is also tested against example files that violate
 * it.
 */
import { describe, it } from "vitest";
import { readRepositoryFile, repositoryPaths } from "./repository-files.ts";

export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

export interface Rule {
  readonly name: string;
  readonly reason: string;
  /** Returns the paths that violate the rule, each with a detail. */
  readonly broken: (files: readonly SourceFile[]) => readonly string[];
  /** Example files that violate the rule. */
  readonly example: readonly SourceFile[];
}

/** Builds the check for a rule that examines one file at a time. */
export const perFile =
  (applies: (path: string) => boolean, findProblem: (file: SourceFile) => string | null) =>
  (files: readonly SourceFile[]) =>
    files.flatMap((file) => {
      const problem = applies(file.path) ? findProblem(file) : null;
      return problem === null ? [] : [`${file.path}: ${problem}`];
    });

export const matches = (pattern: RegExp) => (file: SourceFile) =>
  pattern.exec(file.text)?.[0] ?? null;

export function describeRules(name: string, rules: readonly Rule[]): void {
  describe(name, () => {
    const files = repositoryFiles();
    for (const rule of rules) {
      it(rule.name, ({ expect }) => {
        expect(rule.broken(files), rule.reason).toEqual([]);
      });

      it(`finds a file that breaks the rule: ${rule.name}`, ({ expect }) => {
        expect(rule.broken(rule.example)).not.toEqual([]);
      });
    }
  });
}

/** Stored load test results, which are data and are not checked. */
const RESULTS = /^loadtest\/results\//;

function repositoryFiles(): SourceFile[] {
  return repositoryPaths().map((path) => {
    const isText =
      /\.(?:tsx?|lua|md|json|toml|sql|txt|ya?ml|npmrc)$/.test(path) && !RESULTS.test(path);
    return { path, text: isText ? readRepositoryFile(path) : "" };
  });
}
