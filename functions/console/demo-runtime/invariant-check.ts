/** @module An invariant that a demo checks, and how often it has checked it. */
import { signal } from "@preact/signals";
import type { Figure } from "../view/demo-layout.tsx";

export class InvariantCheck {
  readonly checked = signal(0);
  /** How many of the checks have failed. */
  readonly wrong = signal(0);

  check(holds: boolean): void {
    this.checked.value += 1;
    if (!holds) this.wrong.value += 1;
  }

  /** Returns the given message if a check has failed, and false otherwise. */
  broken(message: string): string | false {
    return this.wrong.value > 0 && message;
  }

  /** Builds a figure such as "late writes rejected: 2 of 2". */
  share(label: string): Figure {
    const [checked, wrong] = [this.checked.value, this.wrong.value];
    if (checked === 0) return { label, value: "–" };
    return { label, value: `${checked - wrong} of ${checked}`, tone: wrong === 0 ? "good" : "bad" };
  }

  /** Builds a figure such as "lost (83 reads checked): 0". It turns green only after the first check. */
  figure(label: string, checks: string): Figure {
    const [checked, wrong] = [this.checked.value, this.wrong.value];
    if (checked === 0) return { label, value: "–" };
    const tone = wrong === 0 ? "good" : "bad";
    return { label: `${label} (${checked} ${checks} checked)`, value: wrong, tone };
  }
}
