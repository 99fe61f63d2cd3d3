import { it } from "vitest";
import {
  addFirstRoutes,
  addImports,
  addRoutes,
  addToPatterns,
  wrapDefaultExport,
} from "./code-edits.ts";

const ROUTE = 'app.route("/", b);';

it("adds an import after the last one and its comment, and never to a string", ({ expect }) => {
  const [before, after] = [
    "import {\n  a, // Ann's\n} from 'a' /* one\n two */",
    "\nconst s = `\nimport c from 'c'\n`\n",
  ];
  expect(addImports(before + after, ['import b from "b";'])).toBe(
    `${before}\nimport b from 'b'${after}`,
  );
});

it("adds routes to an app of any name and layout", ({ expect }) => {
  const [app, route] = [
    "const api: App = new Hono<{\n  Bindings: Env;\n}>();\n",
    'api.route(\n  "/",\n  a,\n);\n',
  ];
  expect(addFirstRoutes(app + route, [ROUTE])).toBe(`${app}api.route("/", b);\n${route}`);
  expect(addRoutes(app + route, [ROUTE])).toBe(`${app}${route}api.route("/", b);\n`);
});

it.for([
  "const app = new Hono().use(auth);",
  "const admin = new Hono(); const api = new Hono();",
  "function create() {\nconst app = new Hono();\n}",
  "const app = new Hono();\nif (",
])("adds no first route to %j", (code, { expect }) => {
  expect(addFirstRoutes(code, [ROUTE])).toBe(null);
});

it("extends a list of patterns that has comments", ({ expect }) => {
  expect(addToPatterns("f({ patterns: [a, // [x]\n] });", ["b"])).toBe(
    "f({ patterns: [a, b, // [x]\n] });",
  );
});

it.for([
  ["export default app // Ours.\n", "export default wrap(app) // Ours.\n"],
  [
    "export default (({}) as A);\n",
    "const worker = (({}) as A);\n\nexport default wrap(worker);\n",
  ],
  ["class A {}\nexport default (new A() as B);", null],
] as const)("wraps %j", ([code, expected], { expect }) => {
  expect(wrapDefaultExport(code, "wrap")).toBe(expected);
});
