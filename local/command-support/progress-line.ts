/**
 * @module
 * Shows progress. On a terminal, it updates a single line. Otherwise it prints a line immediately and then every five
 * seconds.
 */

const PLAIN_INTERVAL_MS = 5_000;
const WIDTH = 70;

export interface Progress {
  show(text: string): void;
  /** Clears the line. */
  end(): void;
}

export function progressLine(label: string): Progress {
  const out = process.stderr;
  let printedAtMs = Number.NEGATIVE_INFINITY;
  return {
    show(text) {
      const line = `  ${label}: ${text}`;
      if (out.isTTY) {
        out.write(`\r${line.slice(0, WIDTH).padEnd(WIDTH)}`);
      } else if (Date.now() - printedAtMs >= PLAIN_INTERVAL_MS) {
        printedAtMs = Date.now();
        out.write(`${line}\n`);
      }
    },
    end() {
      if (out.isTTY) out.write(`\r${" ".repeat(WIDTH)}\r`);
    },
  };
}
