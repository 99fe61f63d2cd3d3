import { expect, it } from "vitest";
import { findOpenSignIn } from "./example-routes.ts";

const HANDLER = `async (c) => {
  const userId = c.req.param("name");
  await signInOrThrow(c, { userId });
}`;
const POST = `post("/sign-in/:name", ${HANDLER})`;
const OPEN = `export const app = new Hono();\napp.${POST};`;
const responding = (response: string) => OPEN.replace("\n}", `\nreturn ${response};\n}`);
const mount = (from: string, name = "app") =>
  `import { ${name} as sub } from "${from}";\napp.use(guard);\napp.route("/", sub);`;

/** Each file can use `guard`, which comes from the module `from`. */
function verdict(files: Record<string, string>, from = "hono/cors") {
  const found = findOpenSignIn(
    Object.entries(files).map(([name, code]) => ({
      path: `/app/src/${name}.ts`,
      text: `import { guard } from "${from}";\n${code}`,
    })),
  );
  return found && (found.mayBeGuarded ? "warns" : "stops");
}

it.for(
  Object.entries<Record<string, string>>({
    "a barrel": {
      index: mount("./auth"),
      "auth/index": 'export * from "./index"; export * from "./other"; export * from "./auth";',
      "auth/other": "const app = new Hono();",
      "auth/auth": OPEN,
    },
    "a capitalized re-export": {
      index: mount("./all", "Auth"),
      all: 'export { app as Auth } from "./session-store";',
      "session-store": OPEN,
    },
    "a folder's alias": { index: mount("@routes/auth"), "lib/auth": "", "routes/auth": OPEN },
    "a base URL": { index: mount("auth"), auth: OPEN },
    "Hono's factory": { index: `const app = factory.createApp().use(guard);\napp.${POST};` },
    "a base path": { index: `const api = app.basePath("/api").use(guard);\napi.${POST};` },
    "a base path's parent": {
      index: `app.use("/api/*", guard);\nconst api = app.basePath("/api").${POST};`,
    },
    "a chain's result": { index: `const api = app.get("/", home).use(guard);\napi.${POST};` },
    "an unnamed app": {
      index: mount("./auth", "default"),
      auth: `export default new Hono().${POST}.route("/kv", tooling());`,
    },
    "a function that returns the routes": {
      index: mount("./auth", "create").replace("sub);", "sub());"),
      auth: `export const create = () => new Hono().${POST};`,
    },
    "a function that adds the routes": {
      index: 'import { add } from "./auth";\napp.use(guard);\nadd(app);',
      auth: `export function add(router) { router.${POST}; }`,
    },
    "a function that creates the app": {
      index: `import { create } from "./base";\nconst app = create();\napp.${POST};`,
      base: "export const create = () => new Hono().use(guard);\nadmin.use(auth);",
    },
    "computed paths": {
      index: `import { API, ADMIN } from "./paths";\nimport { app as sub } from "./auth";
app.use(\`\${ADMIN}/*\`, auth).use(\`\${API}/*\`, guard).route(API, sub);`,
      paths: 'export const API = "/api", ADMIN = "/admin";',
      auth: OPEN,
    },
    "an imported app": {
      index: `import { app } from "./base";\napp.${POST};`,
      base: "export const app = new Hono();\napp.use(guard);\nadmin.use(auth);",
    },
    "a setup function": {
      index: `import { setup } from "./base";\nsetup(app);\napp.${POST};`,
      base: "export function setup(router) { router.use(guard); }\nadmin.use(auth);",
    },
    "app.on": { index: `app.on("GET", "/*", auth).on(["POST"], "/*", guard);\napp.${POST};` },
    "app.on with lists": {
      index: `app.on(["GET", "HEAD"], "/*", page).on("POST", ["/a", "/sign-in/*"], guard);\napp.${POST};`,
    },
    "a mount at /sign-in": {
      index: mount("./auth").replace('"/"', '"/sign-in"'),
      auth: OPEN.replace("/sign-in", "").replaceAll("name", "user"),
    },
    "an unknown path": { index: `app.use(\`\${base()}/*\`, guard);\napp.${POST};` },
  }),
)("finds the middleware of a sign-in through %s", ([, files]) => {
  expect([verdict(files), verdict(files, "hono/basic-auth")]).toEqual(["stops", "warns"]);
});

it.for<[string, string, string | undefined]>([
  ["loads a profile", OPEN.replace("{ userId }", "{ userId, data: await load() }"), "stops"],
  ["normalizes the name", OPEN.replace("{ userId }", "{ userId: lower(userId) }"), "stops"],
  ["has another parameter", OPEN.replaceAll("name", "user"), "stops"],
  [
    "is beside a guarded base path",
    `const admin = app.basePath("/admin");\nadmin.use(auth);\napp.${POST};`,
    "stops",
  ],
  [
    "verifies a token",
    OPEN.replaceAll("name", "token").replace("{ userId }", "{ userId: verify(userId) }"),
    undefined,
  ],
  ["has another path", responding("c.json({ userId })").replace("sign-in", "auth/login"), "stops"],
  ["has only moved", responding("c.json({ userId })").replace("sign-in", "session"), "stops"],
  ["has another response", responding('c.redirect("/")'), "stops"],
  [
    "has its own path and response",
    responding('c.redirect("/")').replace("sign-in", "test/login"),
    "warns",
  ],
  ["is for admins", OPEN.replace("sign-in", "admin/login-as"), "warns"],
  ["exists only in development", `if (import.meta.env.DEV) app.${POST};`, "warns"],
  ["follows &&", `import.meta.env.DEV && app.${POST};`, "warns"],
  ["follows an early return", `function add() { if (!DEV) return; app.${POST}; }`, "warns"],
  ["precedes an early return", `function add() { app.${POST}; if (!DEV) return; }`, "stops"],
  ["follows another function's return", `function log() { if (!DEV) return; }\n${OPEN}`, "stops"],
  ["adds a random suffix", OPEN.replace("{ userId }", "{ userId: userId + randomId() }"), "warns"],
  ["has a random ID", OPEN.replace("{ userId }", "{ userId: crypto.randomUUID() }"), undefined],
  ["is not ours", OPEN.replaceAll("name", "id").replace("sign-in", "impersonate"), undefined],
])("judges a sign-in that %s", ([, index, expected]) => {
  expect(verdict({ index })).toBe(expected);
});
