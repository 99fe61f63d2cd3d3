/**
 * @module
 * Ends the process with one line of advice unless it runs on a supported Node.js. The package's command and the npm
 * scripts load it first. It is plain JavaScript, because an old Node.js cannot run TypeScript.
 */
const NODE_MIN = 26;

const { node, bun } = process.versions;
// Bun also reports a version of Node.js.
if (bun !== undefined || Number.parseInt(node, 10) < NODE_MIN) {
  const found = bun === undefined ? `Node.js ${node}` : "Bun";
  process.stderr.write(
    `edge-kv-patterns does not run on ${found}. Install Node.js ${NODE_MIN} or later: https://nodejs.org/en/download\n`,
  );
  process.exit(1);
}

export {};
