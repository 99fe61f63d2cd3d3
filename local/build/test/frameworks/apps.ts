/**
 * @module
 * What each framework's app needs besides the examples of docs/frameworks.md: its configuration, the files that the
 * page leaves to the reader, and routes that only the tests use.
 *
 * The settings follow each framework's scaffold, without its styling and linting. Every app guards `/private`, and
 * signs the user out if the query has `banned`.
 */

type Files = Readonly<Record<string, string>>;

export interface App {
  readonly name: string;
  /** Tells several apps of one framework apart. */
  readonly variant?: string;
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
export const PRIVATE_TEXT = "For members only";
const LOCALS_TYPE = `declare namespace App {
  interface Locals { visitor: import("edge-kv-patterns/session-store").Visitor }
}`;
const SIGN_IN_GUEST = `if (!locals.visitor.session)
  await locals.visitor.signInOrThrow({ userId: crypto.randomUUID(), guest: true });`;

const ON_DEMAND = "export const prerender = false;";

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
  return JSON.stringify({ compilerOptions, include: [source, "worker-configuration.d.ts"] });
}

/** From `sv create` with the Cloudflare adapter. */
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
  scripts: { worker: "wrangler types && vite build && svelte-kit sync && tsc" },
  wrangler: {
    main: ".svelte-kit/cloudflare/_worker.js",
    assets: assets(".svelte-kit/cloudflare"),
    compatibility_flags: ["nodejs_als"],
  },
  actions: { signIn: "/?/signIn", signOut: "/?/signOut" },
  files: ({ "src/hooks.server.ts": hook = "", ...examples }) => ({
    ...examples,
    "tsconfig.json": tsconfig("src", ".svelte-kit/types"),
    "vite.config.js": `import adapter from "@sveltejs/adapter-cloudflare";
      import { sveltekit } from "@sveltejs/kit/vite";
      const runes = ({ filename }) => (filename.includes("node_modules") ? undefined : true);
      export default { plugins: [sveltekit({ compilerOptions: { runes }, adapter: adapter() })] };`,
    "src/app.html":
      "<!doctype html><head>%sveltekit.head%</head><body><main>%sveltekit.body%</main></body>",
    "src/app.d.ts": `${LOCALS_TYPE}\ndeclare namespace App { interface Platform { env: Env } }`,
    "src/authenticate.ts": AUTHENTICATE,
    "src/session-hook.ts": hook,
    "src/hooks.server.js": `import { redirect } from "@sveltejs/kit";
      import { sequence } from "@sveltejs/kit/hooks";
      import { handle as session } from "./session-hook";
      export const handle = sequence(session, async ({ event, resolve }) => {
        const { url, locals, cookies } = event;
        if (url.pathname.startsWith("/guest")) { ${SIGN_IN_GUEST} }
        if (url.pathname === "/private" && !locals.visitor.session) redirect(303, "/");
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
    "src/routes/private/+page.svelte": PRIVATE_TEXT,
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

const sveltekit2: App = {
  ...sveltekit,
  variant: "2",
  dependencies: {
    ...sveltekit.dependencies,
    "@sveltejs/kit": "2.70.4",
    "@sveltejs/adapter-cloudflare": "7.2.9",
  },
  files: ({ "src/hooks.server.ts": hook = "", ...examples }) =>
    sveltekit.files({
      ...examples,
      "src/hooks.server.ts": hook
        .replace(/^import \{ env.*/, "")
        .replace("kit/hooks", "kit")
        .replace(" env,", " event.platform?.env,"),
    }),
};

/** A page that is rendered per request, after `check` has run the function `guard`. */
const nextPage = (check: string) => `import { getCloudflareContext } from "@opennextjs/cloudflare";
  import { withSession } from "edge-kv-patterns/session-store";
  import { headers } from "next/headers";
  import { redirect } from "next/navigation";
  import { connection } from "next/server";
  import { Suspense } from "react";
  import { visit } from "../session";
  async function Private({ searchParams }) {
    await connection();
    const isBanned = "banned" in (await searchParams);
    async function guard({ session }) {
      if (session && !isBanned) return new Response();
      await session?.endOrThrow();
      redirect("/");
    }
    await ${check};
    return <p>${PRIVATE_TEXT}</p>;
  }`;
const blocking = (cacheComponents: boolean) =>
  `export default Private; ${cacheComponents ? "export const instant = false;" : ""}`;

/** From `create-next-app` and OpenNext's templates. */
const next = ({ cacheComponents }: { cacheComponents: boolean }): App => ({
  name: "next",
  ...(cacheComponents ? {} : { variant: "no-cache-components" }),
  endpoint: "/callback",
  dependencies: {
    // This OpenNext fails on every request with Next.js 16.5.3.
    next: "16.4.6",
    "@opennextjs/cloudflare": "1.20.18",
    typescript: "5.9.3",
    "@types/node": "24.19.2",
    ...REACT,
  },
  scripts: { worker: "opennextjs-cloudflare build", build: "next build" },
  wrangler: {
    main: ".open-next/worker.js",
    assets: assets(".open-next/assets"),
    compatibility_flags: ["nodejs_compat", "global_fetch_strictly_public"],
    services: [{ binding: "WORKER_SELF_REFERENCE", service: "next" }],
    r2_buckets: [{ binding: "NEXT_INC_CACHE_R2_BUCKET", bucket_name: "next-cache" }],
  },
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("app", ".next/types"),
    "next.config.ts": `export default { ${cacheComponents ? "cacheComponents: true, partialPrefetching: true" : ""} };`,
    "open-next.config.ts": `import { defineCloudflareConfig } from "@opennextjs/cloudflare";
      import incrementalCache from "@opennextjs/cloudflare/overrides/incremental-cache/r2-incremental-cache";
      export default defineCloudflareConfig({ incrementalCache });`,
    "app/authenticate.ts": AUTHENTICATE,
    "app/layout.jsx": `"use client";
      import { useEffect } from "react";
      export default function Layout({ children }) {
        useEffect(() => document.body.classList.add("hydrated"));
        return <html><body>{children}</body></html>;
      }`,
    "app/private/page.jsx": nextPage("visit(guard)") + blocking(cacheComponents),
    "app/streamed/page.jsx": `${nextPage("visit(guard)")}
      export default (props) => <Suspense><Private {...props} /></Suspense>;`,
    "app/ignored-result/page.jsx":
      nextPage(`withSession(
        { method: "GET", url: "https://shop.test/", headers: await headers() }, getCloudflareContext().env, guard)`) +
      blocking(cacheComponents),
    "middleware.js": `import { getCloudflareContext } from "@opennextjs/cloudflare";
      import { withVisitor } from "edge-kv-patterns/session-store";
      import { NextResponse } from "next/server";
      export const config = { matcher: "/link" };
      export async function middleware(request) {
        const response = NextResponse.redirect(new URL("/", request.url));
        await withVisitor({ headers: request.headers, cookies: response.cookies }, getCloudflareContext().env,
          (visitor) => visitor.signInOrThrow({ userId: "user-ann" }));
        return response;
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
});

/** From `astro add cloudflare`, with the Worker's settings in Wrangler's format. */
const astro: App = {
  name: "astro",
  endpoint: "/",
  dependencies: { astro: "7.5.3", "@astrojs/cloudflare": "14.4.4" },
  scripts: { worker: "wrangler types && astro build && tsc" },
  wrangler: {
    main: "@astrojs/cloudflare/entrypoints/server",
    compatibility_flags: ["global_fetch_strictly_public"],
  },
  builtConfig: "dist/server/wrangler.json",
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("src", ".astro"),
    "astro.config.mjs": `import cloudflare from "@astrojs/cloudflare";
      export default { adapter: cloudflare({ inspectorPort: false }) };`,
    "src/env.d.ts": LOCALS_TYPE,
    "src/authenticate.ts": AUTHENTICATE,
    "src/pages/prerendered.astro": "<h1>About us</h1>",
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
    "src/Late.astro": `---\nawait scheduler.wait(100);\nAstro.locals.visitor.session.unset("flash");\n---`,
    "src/pages/streamed.astro": `---\nimport Late from "../Late.astro";\n${ON_DEMAND}\n---\n<h1>Streamed</h1><Late />`,
  }),
};

/** From `create-cloudflare`. */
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
  scripts: { worker: "wrangler types && react-router build && react-router typegen && tsc" },
  wrangler: { main: "worker.js" },
  builtConfig: "build/server/wrangler.json",
  actions: { signIn: "/?index", signOut: "/?index" },
  files: (examples) => ({
    ...examples,
    "tsconfig.json": tsconfig("app", ".react-router/types"),
    "vite.config.js": `import { cloudflare } from "@cloudflare/vite-plugin";
      import { reactRouter } from "@react-router/dev/vite";
      const worker = cloudflare({ viteEnvironment: { name: "ssr" }, inspectorPort: false });
      export default { plugins: [worker, reactRouter()], resolve: { tsconfigPaths: true } };`,
    "worker.js": `import { createRequestHandler } from "react-router";
      const handle = createRequestHandler(() => import("virtual:react-router/server-build"), import.meta.env.MODE);
      export default { fetch: (request) => handle(request) };`,
    "app/authenticate.ts": AUTHENTICATE,
    "app/routes.js": `export default [{ index: true, file: "routes/home.tsx" }, { path: "resource", file: "resource.ts" },
      { path: "private", file: "private.jsx" }];`,
    "app/private.jsx": `import { redirect } from "react-router";
      import { visitorContext } from "./session.server";
      export async function loader({ request, context }) {
        const visitor = context.get(visitorContext);
        if (request.url.endsWith("?banned")) await visitor.session?.endOrThrow();
        if (!visitor.session) throw redirect("/");
      }
      export default () => <p>${PRIVATE_TEXT}</p>;`,
    "app/resource.ts": "export const action = () => new Response();",
    "app/root.tsx": `import { Outlet } from "react-router";
      import { sessionMiddleware } from "./session.server";
      export const middleware = [sessionMiddleware];
      export default () => <html><body><Outlet /></body></html>;`,
  }),
};

/** From `create-cloudflare`. */
const nuxt: App = {
  name: "nuxt",
  endpoint: "/api/session",
  dependencies: { nuxt: "4.7.1", "nitro-cloudflare-dev": "0.2.2" },
  scripts: { worker: "wrangler types && nuxt build && tsc -p .nuxt/tsconfig.server.json" },
  wrangler: { main: ".output/server/index.mjs", assets: assets(".output/public") },
  builtConfig: ".output/server/wrangler.json",
  actions: { signIn: "/api/session", signOut: "/api/session" },
  files: ({ "app/app.vue": page = "", ...examples }) => ({
    ...examples,
    "nuxt.config.ts": `export default defineNuxtConfig({
      compatibilityDate: "2025-07-15",
      nitro: { preset: "cloudflare_module", cloudflare: { deployConfig: true, nodeCompat: true } },
      modules: ["nitro-cloudflare-dev"],
    });`,
    "app/pages/index.vue": page,
    "app/pages/private.vue": `<template><p>${PRIVATE_TEXT}</p></template>`,
    "server/env.d.ts": `/// <reference path="../worker-configuration.d.ts" />
      import "h3";
      declare module "h3" {
        interface H3EventContext { cloudflare: { request: Request; env: Env; context: ExecutionContext } }
      }`,
    "server/inferred-types.ts": `const { userId } = await $fetch("/api/session");
      userId satisfies string | undefined;
      // @ts-expect-error
      userId satisfies number;
      export {};`,
    "server/utils/authenticate.ts": AUTHENTICATE,
    "server/middleware/guard.ts": `const guard = defineSessionHandler(async (event, visitor) => {
        if ("banned" in getQuery(event)) await visitor.session?.endOrThrow();
        if (!visitor.session) return sendRedirect(event, "/");
      });
      export default defineEventHandler((event) => (event.path.startsWith("/private") ? guard(event) : undefined));`,
    "server/api/change.post.ts": `export default defineSessionHandler(async (event, { session }) => {
      const { step, reply } = getQuery(event);
      session?.set("flash", step === "overfill" ? "x".repeat(17_000) : "Changed");
      if (step === "rotate") await session?.rotateOrThrow("login");
      if (step === "end") await session?.endOrThrow();
      setResponseHeader(event, "Cache-Control", "public");
      if (reply === "createError") throw createError({ statusCode: 409 });
      if (reply === "sendRedirect") return sendRedirect(event, "/");
      if (reply === "sendNoContent") return sendNoContent(event);
      if (reply === "Response") return new Response("Done", { status: 201 });
      return reply === "null" ? null : { done: true };
    });`,
  }),
};

export const APPS = [
  sveltekit,
  sveltekit2,
  next({ cacheComponents: true }),
  next({ cacheComponents: false }),
  astro,
  reactRouter,
  nuxt,
];
