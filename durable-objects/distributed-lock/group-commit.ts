/**
 * @module
 * Group commit: leases stored within a few milliseconds of each other share one disk write.
 */
import type { After } from "../../shared/kernel/time.ts";
import type { GroupCommitWindow } from "../group-commit-window.ts";

export class GroupCommit {
  readonly #after: After;
  readonly #commitWindow: GroupCommitWindow;
  #waiting: (() => void)[] = [];
  /** The number of callers that joined the previous group after its first caller. */
  #previousFollowerCount = 0;

  constructor(after: After, commitWindow: GroupCommitWindow) {
    this.#after = after;
    this.#commitWindow = commitWindow;
  }

  /** Joins the current group, and resolves when the whole group should write. */
  readonly next = (): Promise<void> =>
    new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length > 1) return;
      this.#after(this.#commitWindow.msFor(this.#previousFollowerCount), () => {
        const waiting = this.#waiting;
        this.#waiting = [];
        this.#previousFollowerCount = waiting.length - 1;
        for (const resume of waiting) resume();
      });
    });
}
