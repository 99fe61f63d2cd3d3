/**
 * @module
 * The reporter of `npm test`. Like Vitest's minimal reporter, it prints only failed tests, their logs and a summary. It
 * adds a line of progress at intervals.
 */
import { MinimalReporter, type TestModule, type TestSpecification } from "vitest/node";

const PROGRESS_INTERVAL_MS = 20_000;

// biome-ignore lint/style/noDefaultExport: Vitest loads a reporter from the default export
export default class ProgressReporter extends MinimalReporter {
  readonly #counts = { files: 0, passed: 0, failed: 0 };
  #totalFiles = 0;
  #printedAtMs = 0;

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    this.#totalFiles = specifications.length;
    this.#printedAtMs = this.start;
  }

  override onTestModuleEnd(file: TestModule): void {
    super.onTestModuleEnd(file);
    const counts = this.#counts;
    counts.files += 1;
    counts.passed += [...file.children.allTests("passed")].length;
    counts.failed += [...file.children.allTests("failed")].length;
    const nowMs = performance.now();
    if (nowMs - this.#printedAtMs < PROGRESS_INTERVAL_MS) return;
    this.#printedAtMs = nowMs;
    const seconds = `${Math.round((nowMs - this.start) / 1_000)} s`.padStart(6);
    const files = `${counts.files} of ${this.#totalFiles} files`;
    this.log(`${seconds}  ${files}: ${counts.passed} tests passed, ${counts.failed} failed`);
  }
}
