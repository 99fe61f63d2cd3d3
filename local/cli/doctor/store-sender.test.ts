import { join } from "node:path";
import { it } from "vitest";
import { readProject } from "../project/project.ts";
import { projectFolder } from "../project/test/project-folder.ts";
import { checkProject } from "./project-checks.ts";

const OWNER = 'export { SstableStore } from "edge-kv-patterns/durable-objects";';
const CONSUMERS = `import { consumers } from "edge-kv-patterns/consumers";
export const StreamMonitor = consumers({});`;
const SENDS = 'await db.batch(operations, { send: [{ topic: "orders", payload }] });';
const BOUND = `[[durable_objects.bindings]]
name = "SSTABLE_STORE"
class_name = "SstableStore"
script_name = "owner"`;

it.for([
  { app: "an owner that sends", code: [OWNER, SENDS], grades: ["warning"] },
  {
    app: "an owner that sends a variable",
    code: [OWNER, "db.batch(operations, { idempotencyKey, send });"],
    grades: ["warning"],
  },
  ...[
    'db.set("a", 1, { timer: { topic: "due", at } });',
    'const timer = { at, topic: "due" }; db.batch([{ put: { key, value, timer } }]);',
    'db.transaction(async (tx) => { tx.send({ topic: "orders", payload }); });',
    "db.transaction(t => t.send(message));",
  ].map((line) => ({ app: `an owner with ${line}`, code: [OWNER, line], grades: ["warning"] })),
  {
    app: "an owner with other timers and sends",
    code: [
      OWNER,
      'const timer = setTimeout(f); db.set("a", 1, { timer: null });',
      "db.transaction((tx) => tx.get(a)); socket.send(b);",
    ],
    grades: [],
  },
  { app: "an owner with consumers()", code: [OWNER, CONSUMERS, SENDS], grades: [] },
  { app: "an owner that does not send", code: [OWNER, "db.batch(a); topic.send(b);"], grades: [] },
  { app: "a Worker that binds another's stores", code: [OWNER, SENDS], config: BOUND, grades: [] },
])(
  "doctor's findings on messages in $app: $grades",
  async ({ code, config, grades }, { expect }) => {
    const { dir } = projectFolder({
      "wrangler.toml": config ?? "",
      "src/index.ts": code.join("\n"),
    });
    const findings = await checkProject(readProject(join(dir, "wrangler.toml")), ["--dry-run"]);
    const found = findings.filter(({ subject }) => subject === "store messages");
    expect(found.map(({ grade }) => grade)).toEqual(grades);
  },
);
