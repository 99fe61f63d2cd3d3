/**
 * @module
 * What each framework's app needs besides the examples of docs/frameworks.md: its configuration, the files that the
 * page leaves to the reader, and routes that only the tests use.
 */

type Files = Readonly<Record<string, string>>;

export interface App {
  readonly name: string;
  readonly dependencies: Readonly<Record<string, string>>;
  /** `worker` builds the Worker and checks the types. */
  readonly scripts: { readonly worker: string; readonly build?: string };
  readonly wrangler: object;
  /** The Wrangler configuration to serve, if the build generates its own. */
  readonly builtConfig?: string;
  /** Where the forms are posted. Default: `/`. */
  readonly actions?: { readonly signIn: string; readonly signOut: string };
  /** A path where the framework leaves the origin of a JSON request unchecked. */
  readonly endpoint: string;
  readonly files: (examples: Files) => Files;
}

const REACT = { react: "19.3.1", "react-dom": "19.3.1", "@types/react": "19.3.4" };
const VITE = { vite: "8.4.6" };

const AUTHENTICATE = `export const authenticate = async (form: FormData) =>
  form.get("password") === "secret" ? { id: "user-ann" } : null;`;
const ENV_TYPE = `declare module "cloudflare:workers" { export const env: object }`;
const LOCALS_TYPE = `declare namespace App {
  interface Locals { visitor: import("edge-kv-patterns/session-store").Visitor }
}`;
const SIGN_IN_GUEST = `if (!locals.visitor.session)
  await locals.visitor.signInOrThrow({ userId: crypto.randomUUID(), guest: true });`;

const assets = (directory: string) => ({ directory, binding: "ASSETS" });

/** @param generated the folder of the types that the framework generates */
function tsconfig(source: string, generated: string): string {
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    target: "esnext",
    module: "preserve",
    jsx: "react-jsx",
    rootDirs: [".", generated],
  };
  return JSON.stringify({ compilerOptions, include: [source] });
}

const sveltekit: App = {
  name: "sveltekit",
  endpoint: "/leave",
  dependencies: {
    "@sveltejs/kit": "3.7.0",
    "@sveltejs/adapter-cloudflare": "8.0.4",
    "@sveltejs/vite-plugin-svelte": "7.4.0",
    svelte: "5.63.0",
    typescript: "6.0.3",
    ...VITE,
  },
  scripts: { worker: "vite build && svelte-kit sync && tsc" },
  wrangler: { main: ".svelte-kit/cloudflare/_worker.js", assets: assets(".svelte-kit/cloudflare") },
  actions: { signIn: "/?/signIn", signOut: "/?/signOut" },
  files: ({ "src/hooks.server.ts": hook = "", ...examples }) => ({
    ...examples,
    "tsconfig.json": tsconfig("src", ".svelte-kit/types"),
    "vite.config.js": `import adapter from "@sveltejs/adapter-cloudflare";
      import { sveltekit } from "@sveltejs/kit/vite";
      export default { plugins: [sveltekit({ adapter: adapter() })] };`,
    "src/app.html":
      "<!doctype html><head>%sveltekit.head%</head><body><main>%sveltekit.body%</main></body>",
    "src/app.d.ts": `${ENV_TYPE}\n${LOCALS_TYPE}`,
    "src/authenticate.ts": AUTHENTICATE,
    "src/session-hook.ts": hook,
    "src/hooks.server.js": `import { redirect } from "@sveltejs/kit";
      import { sequence } from "@sveltejs/kit/hooks";
      import { handle as session } from "./session-hook";
      export const handle = sequence(session, async ({ event, resolve }) => {
        const { url, locals, cookies } = event;
        if (url.pathname.startsWith("/guest")) { ${SIGN_IN_GUEST} }
        if (!url.searchParams.has("banned")) return resolve(event);
        await locals.visitor.session.endOrThrow();
        cookies.set("reason", "banned", { path: "/" });
        redirect(303, "/");
      });`,
    "src/routes/+page.svelte": `<script>
        import { enhance } from "$app/forms";
        const { data } = $props();
        $effect(() => document.body.classList.add("hydrated"));
      </script>
      <form method="POST" action={data.userId ? "?/signOut" : "?/signIn"} use:enhance>
        {data.flash} {data.userId} <input name="password" /><button>Sign {data.userId ? "out" : "in"}</button>
      </form>`,
    "src/routes/guest/+server.js": `export const GET = ({ locals, fetch }) =>
      fetch("/guest/inner?outer=" + locals.visitor.session.userId);`,
    "src/routes/guest/inner/+server.js": `export const GET = ({ locals, url }) =>
      Response.json([url.searchParams.get("outer"), locals.visitor.session.userId]);`,
    "src/routes/leave/+server.js": `export async function POST({ locals, fetch }) {
      await fetch("/?/signOut", { method: "POST", body: new URLSearchParams() });
      return new Response(locals.visitor.session?.userId ?? "nobody");
    }`,
  }),
};

const next: App = {
  name: "next",
  endpoint: "/callback",
  dependencies: {
    // This OpenNext fails on every request with Next.js 16.5.3.
    next: "16.4.6",
    "@opennextjs/cloudflare": "1.20.18",
    typescript: "6.0.3",
    "@types/node": "24.19.2",
    ...REACT,
  },
  scripts: { worker: "opennextjs-cloudflare build", build: "next build" },
  wrangler: { main: ".open-next/worker.js", assets: assets(".open-next/assets") },
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("app", ".next/types"),
    "next.config.mjs": "export default {};",
    "open-next.config.ts": `import { defineCloudflareConfig } from "@opennextjs/cloudflare";
      export default defineCloudflareConfig();`,
    "app/authenticate.ts": AUTHENTICATE,
    "app/layout.jsx": `"use client";
      import { useEffect } from "react";
      export default function Layout({ children }) {
        useEffect(() => document.body.classList.add("hydrated"));
        return <html><body>{children}</body></html>;
      }`,
    "app/callback/route.js": `import { getCloudflareContext } from "@opennextjs/cloudflare";
      import { withSession } from "edge-kv-patterns/session-store";
      import { cookies } from "next/headers";
      import { redirect } from "next/navigation";
      import { visit } from "../session";
      async function signIn(visitor) {
        await visitor.signInOrThrow({ userId: "user-ann" });
        visitor.session.set("flash", "Welcome back");
        (await cookies()).set("provider", "mail");
        redirect("/");
      }
      export const POST = (request) =>
        request.url.endsWith("?withSession") ? withSession(request, getCloudflareContext().env, signIn) : visit(signIn);`,
  }),
};

const astro: App = {
  name: "astro",
  endpoint: "/",
  dependencies: { astro: "7.5.3", "@astrojs/cloudflare": "14.4.4" },
  scripts: { worker: "astro build && tsc" },
  wrangler: { main: "@astrojs/cloudflare/entrypoints/server" },
  builtConfig: "dist/server/wrangler.json",
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("src", ".astro"),
    "astro.config.mjs": `import cloudflare from "@astrojs/cloudflare";
      const adapter = cloudflare({ imageService: "passthrough", inspectorPort: false });
      export default { adapter, output: "server" };`,
    "src/env.d.ts": `${ENV_TYPE}\n${LOCALS_TYPE}`,
    "src/authenticate.ts": AUTHENTICATE,
    "src/pages/guest/index.js": `export async function GET({ locals, rewrite }) {
      ${SIGN_IN_GUEST}
      locals.visitor.session.set("outer", locals.visitor.session.userId);
      return rewrite("/guest/inner");
    }`,
    "src/pages/guest/inner.js": `export const GET = ({ locals: { visitor } }) =>
      Response.json([visitor.session.get("outer"), visitor.session.userId]);`,
    "src/Late.astro": `---\nawait scheduler.wait(100);\nAstro.locals.visitor.session.unset("flash");\n---`,
    "src/pages/streamed.astro": `---\nimport Late from "../Late.astro";\n---\n<h1>Streamed</h1><Late />`,
  }),
};

const reactRouter: App = {
  name: "react-router",
  endpoint: "/resource",
  dependencies: {
    "react-router": "8.5.5",
    "@react-router/dev": "8.5.5",
    "@cloudflare/vite-plugin": "1.72.0",
    isbot: "5.2.5",
    ...REACT,
    ...VITE,
  },
  scripts: { worker: "react-router build && react-router typegen && tsc" },
  wrangler: { main: "worker.js" },
  builtConfig: "build/server/wrangler.json",
  actions: { signIn: "/?index", signOut: "/?index" },
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("app", ".react-router/types"),
    "vite.config.js": `import { cloudflare } from "@cloudflare/vite-plugin";
      import { reactRouter } from "@react-router/dev/vite";
      const worker = cloudflare({ viteEnvironment: { name: "ssr" }, inspectorPort: false });
      export default { plugins: [worker, reactRouter()] };`,
    "worker.js": `import { createRequestHandler } from "react-router";
      import * as build from "virtual:react-router/server-build";
      export default { fetch: (request) => createRequestHandler(build)(request) };`,
    "app/env.d.ts": ENV_TYPE,
    "app/authenticate.ts": AUTHENTICATE,
    "app/routes.js": `export default [{ index: true, file: "routes/home.tsx" }, { path: "resource", file: "resource.ts" }];`,
    "app/resource.ts": "export const action = () => new Response();",
    "app/root.tsx": `import { Outlet } from "react-router";
      import { sessionMiddleware } from "./session.server";
      export const middleware = [sessionMiddleware];
      export default () => <html><body><Outlet /></body></html>;`,
  }),
};

const nuxt: App = {
  name: "nuxt",
  endpoint: "/api/session",
  dependencies: { nuxt: "4.7.1" },
  scripts: { worker: "nuxt build && tsc -p .nuxt/tsconfig.server.json" },
  wrangler: { main: ".output/server/index.mjs", assets: assets(".output/public") },
  actions: { signIn: "/api/session", signOut: "/api/session" },
  files: (examples) => ({
    ...examples,
    "nuxt.config.js": `export default {
      compatibilityDate: "2026-10-23",
      sourcemap: false,
      nitro: { preset: "cloudflare_module", cloudflare: { deployConfig: false, nodeCompat: true }, minify: false },
    };`,
    "server/utils/authenticate.ts": AUTHENTICATE,
  }),
};

export const APPS = [sveltekit, next, astro, reactRouter, nuxt];
