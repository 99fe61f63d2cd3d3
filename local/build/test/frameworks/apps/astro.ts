/**
 * @module
 * Astro, with the settings of `create-astro`'s minimal template and `astro add cloudflare`.
 */
import {
  type App,
  AUTHENTICATE,
  assets,
  LOCALS_TYPE,
  links,
  PRIVATE_TEXT,
  SIGN_IN_GUEST,
} from "./app.ts";

const ON_DEMAND = "export const prerender = false;";
const ENTRY = "@astrojs/cloudflare/entrypoints/server";
const COMPATIBILITY = { date: "2026-11-29", flag: "global_fetch_strictly_public" };

export const astro: App = {
  name: "astro",
  endpoint: "/",
  dependencies: {
    astro: "7.5.3",
    "@astrojs/cloudflare": "14.4.4",
    "@astrojs/check": "0.9.12",
    cf: "1.0.0-beta.28",
    typescript: "6.0.3",
  },
  scripts: { worker: "cf workers types && astro build && astro check" },
  tsconfig: {
    extends: "astro/tsconfigs/strict",
    include: [".astro/types.d.ts", "**/*", "./.cloudflare/types/index.d.ts"],
    exclude: ["dist"],
  },
  builtConfig: "dist/server/wrangler.json",
  files: (examples) => ({
    ...examples,
    "astro.config.mjs": `import cloudflare from "@astrojs/cloudflare";
      export default { adapter: cloudflare() };`,
    // This version of the adapter ignores the file and builds with its defaults, so only the types depend on it.
    "cloudflare.config.ts": `import * as entrypoint from "${ENTRY}" with { type: "cf-worker" };
      import { bindings, defineConfig } from "cf/config";
      export default defineConfig({ worker: { name: "astro", entrypoint, env: { ASSETS: bindings.assets() },
        compatibilityDate: "${COMPATIBILITY.date}", compatibilityFlags: ["${COMPATIBILITY.flag}"] } });`,
    "src/env.d.ts": LOCALS_TYPE,
    "src/authenticate.ts": AUTHENTICATE,
    // This page is prerendered, and has no router.
    "src/pages/links.astro": `<body class="hydrated">${links()}</body>`,
    "src/pages/private.astro": `---\n${ON_DEMAND}
      const { visitor } = Astro.locals;
      if (Astro.url.searchParams.has("banned")) await visitor.session?.endOrThrow();
      if (!visitor.session) return Astro.redirect("/");\n---\n<p>${PRIVATE_TEXT}</p>`,
    "src/pages/guest/index.js": `${ON_DEMAND} export async function GET({ locals, rewrite }) {
      ${SIGN_IN_GUEST}
      locals.visitor.session.set("outer", locals.visitor.session.userId);
      return rewrite("/guest/inner");
    }`,
    "src/pages/guest/inner.js": `${ON_DEMAND} export const GET = ({ locals: { visitor } }) =>
      Response.json([visitor.session.get("outer"), visitor.session.userId]);`,
    "src/pages/flash.js": `${ON_DEMAND} export const GET = ({ locals: { visitor } }) =>
      Response.json(visitor.session.get("flash") ?? null);`,
    "src/Late.astro": `---\nawait scheduler.wait(100);\nAstro.locals.visitor.session?.unset("flash");\n---`,
    "src/pages/streamed.astro": `---\nimport Late from "../Late.astro";\n${ON_DEMAND}\n---\n<h1>Streamed</h1><Late />`,
  }),
};

/** With the same settings in a Wrangler configuration, which the adapter does read. */
export const astroWithWrangler: App = {
  ...astro,
  variant: "wrangler",
  scripts: { worker: "wrangler types && astro build && astro check" },
  wrangler: {
    main: ENTRY,
    assets: assets("dist"),
    compatibility_date: COMPATIBILITY.date,
    compatibility_flags: [COMPATIBILITY.flag],
  },
};
