/**
 * @module
 * SvelteKit, with the settings of `sv create` and its Cloudflare add-on: sv 1.0.0-next.7, and 0.17 for SvelteKit 2.
 */
import {
  type App,
  AUTHENTICATE,
  assets,
  LATEST_DATE,
  LOCALS_TYPE,
  links,
  SIGN_IN_GUEST,
  VITE,
} from "./app.ts";

const COMPILER_OPTIONS = { strict: true, types: ["./worker-configuration.d.ts"] };
const HANDLER_TYPE = 'import type { RequestHandler } from "./$types";';

export const sveltekit: App = {
  name: "sveltekit",
  endpoint: "/leave",
  dependencies: {
    "@sveltejs/kit": "3.7.0",
    "@sveltejs/adapter-cloudflare": "8.0.4",
    "@sveltejs/vite-plugin-svelte": "7.4.0",
    svelte: "5.63.0",
    "svelte-check": "4.8.2",
    typescript: "6.0.3",
    ...VITE,
  },
  scripts: { worker: "wrangler types && vite build && svelte-kit sync && svelte-check" },
  tsconfig: {
    extends: "$app/tsconfig",
    compilerOptions: COMPILER_OPTIONS,
    include: ["src", "vite.config.ts"],
  },
  wrangler: {
    main: ".svelte-kit/cloudflare/_worker.js",
    assets: assets(".svelte-kit/cloudflare"),
    compatibility_date: LATEST_DATE,
    compatibility_flags: ["nodejs_als"],
  },
  actions: { signIn: "/?/signIn", signOut: "/?/signOut" },
  files: ({ "src/hooks.server.ts": hook = "", ...examples }) => ({
    ...examples,
    "vite.config.ts": `import adapter from "@sveltejs/adapter-cloudflare";
      import { sveltekit } from "@sveltejs/kit/vite";
      const runes = ({ filename }: { filename: string }) => (filename.includes("node_modules") ? undefined : true);
      export default { plugins: [sveltekit({ compilerOptions: { runes }, adapter: adapter() })] };`,
    "src/app.html": `<!doctype html><head>%sveltekit.head%</head>
      <body data-sveltekit-preload-data="hover"><main>%sveltekit.body%</main></body>`,
    "src/app.d.ts": `${LOCALS_TYPE}\ndeclare namespace App { interface Platform { env: Env } }`,
    "src/authenticate.ts": AUTHENTICATE,
    "src/session-hook.ts": hook.replace(
      "{ cookies:",
      '{ guests: event.url.pathname.startsWith("/guest"), cookies:',
    ),
    "src/hooks.server.ts": `import { redirect } from "@sveltejs/kit";
      import { sequence } from "@sveltejs/kit/hooks";
      import { handle as session } from "./session-hook";
      export const handle = sequence(session, async ({ event, resolve }) => {
        const { url, locals, cookies } = event;
        if (url.pathname.startsWith("/guest")) { ${SIGN_IN_GUEST} }
        if (!url.searchParams.has("banned")) return resolve(event);
        await locals.visitor.session?.endOrThrow();
        cookies.set("reason", "banned", { path: "/" });
        redirect(303, "/");
      });`,
    "src/routes/+layout.svelte": `<script>
        const { children } = $props();
        $effect(() => document.body.classList.add("hydrated"));
      </script>
      {@render children()}`,
    "src/routes/links/+page.svelte": links(),
    "src/routes/+page.svelte": `<script>
        import { enhance } from "$app/forms";
        const { data } = $props();
      </script>
      <form method="POST" action={data.userId ? "?/signOut" : "?/signIn"} use:enhance>
        {data.flash} {data.userId} <input name="password" /><button>Sign {data.userId ? "out" : "in"}</button>
      </form>`,
    "src/routes/private/+page.svelte": "<script>const { data } = $props();</script>{data.notice}",
    "src/routes/guest/+server.ts": `${HANDLER_TYPE} export const GET: RequestHandler = ({ locals, fetch }) =>
      fetch("/guest/inner?outer=" + locals.visitor.session?.userId);`,
    "src/routes/guest/inner/+server.ts": `${HANDLER_TYPE} export const GET: RequestHandler = ({ locals, url }) =>
      Response.json([url.searchParams.get("outer"), locals.visitor.session?.userId]);`,
    "src/routes/leave/+server.ts": `${HANDLER_TYPE} export const POST: RequestHandler = async ({ locals, fetch }) => {
      await fetch("/?/signOut", { method: "POST", body: new URLSearchParams() });
      return new Response(locals.visitor.session?.userId ?? "nobody");
    }`,
  }),
};

export const sveltekit2: App = {
  ...sveltekit,
  variant: "2",
  tsconfig: {
    extends: "./.svelte-kit/tsconfig.json",
    compilerOptions: {
      ...COMPILER_OPTIONS,
      allowJs: true,
      checkJs: true,
      esModuleInterop: true,
      forceConsistentCasingInFileNames: true,
      moduleResolution: "bundler",
      resolveJsonModule: true,
      rewriteRelativeImportExtensions: true,
      skipLibCheck: true,
      sourceMap: true,
    },
  },
  dependencies: {
    ...sveltekit.dependencies,
    "@sveltejs/kit": "2.70.4",
    "@sveltejs/adapter-cloudflare": "7.2.9",
  },
};
