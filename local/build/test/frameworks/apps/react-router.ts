/**
 * @module
 * React Router, with the settings of its default template and `create-cloudflare` 2.74.
 */
import {
  type App,
  AUTHENTICATE,
  CREATE_CLOUDFLARE_DATE,
  links,
  PRIVATE_TEXT,
  REACT,
  VITE,
} from "./app.ts";

function tsProject(include: readonly string[], options: object): string {
  const compilerOptions = {
    composite: true,
    module: "ES2022",
    moduleResolution: "bundler",
    target: "ES2022",
    ...options,
  };
  return JSON.stringify({ extends: "./tsconfig.json", include, compilerOptions });
}

export const reactRouter: App = {
  name: "react-router",
  endpoint: "/resource",
  dependencies: {
    "react-router": "8.5.5",
    "@react-router/dev": "8.5.5",
    "@cloudflare/vite-plugin": "1.72.0",
    "@types/node": "22.20.8",
    isbot: "5.2.5",
    typescript: "5.9.3",
    ...REACT,
    ...VITE,
  },
  scripts: { worker: "wrangler types && react-router build && react-router typegen && tsc -b" },
  tsconfig: {
    files: [],
    references: [{ path: "./tsconfig.node.json" }, { path: "./tsconfig.cloudflare.json" }],
    compilerOptions: {
      checkJs: true,
      noEmit: true,
      skipLibCheck: true,
      strict: true,
      verbatimModuleSyntax: true,
    },
  },
  wrangler: { main: "workers/app.ts", compatibility_date: CREATE_CLOUDFLARE_DATE },
  builtConfig: "build/server/wrangler.json",
  actions: { signIn: "/?index", signOut: "/?index" },
  files: (examples) => ({
    ...examples,
    "tsconfig.node.json": tsProject(["vite.config.ts"], { lib: ["ES2022"], types: ["node"] }),
    "tsconfig.cloudflare.json": tsProject(
      ["app", "workers", ".react-router/types/**/*", "worker-configuration.d.ts"],
      {
        esModuleInterop: true,
        jsx: "react-jsx",
        lib: ["DOM", "DOM.Iterable", "ES2022"],
        paths: { "~/*": ["./app/*"] },
        resolveJsonModule: true,
        rootDirs: [".", "./.react-router/types"],
        types: ["vite/client"],
      },
    ),
    "react-router.config.ts": "export default { ssr: true };",
    "vite.config.ts": `import { cloudflare } from "@cloudflare/vite-plugin";
      import { reactRouter } from "@react-router/dev/vite";
      const worker = cloudflare({ viteEnvironment: { name: "ssr" } });
      export default { plugins: [worker, reactRouter()], resolve: { tsconfigPaths: true } };`,
    "workers/app.ts": `import { createRequestHandler } from "react-router";
      const handle = createRequestHandler(() => import("virtual:react-router/server-build"), import.meta.env.MODE);
      export default { fetch: (request: Request) => handle(request) };`,
    "app/authenticate.ts": AUTHENTICATE,
    "app/routes.ts": `export default [{ index: true, file: "routes/home.tsx" }, { path: "resource", file: "resource.ts" },
      { path: "private", file: "private.tsx" }, { path: "links", file: "links.tsx" }];`,
    "app/links.tsx": `import { Link } from "react-router";
      export default () => <nav>${links({ tag: "Link", attribute: "to" })}</nav>;`,
    "app/private.tsx": `import { redirect } from "react-router";
      import type { Route } from "./+types/private";
      import { visitorContext } from "./session.server";
      export async function loader({ request, context }: Route.LoaderArgs) {
        const visitor = context.get(visitorContext);
        if (new URL(request.url).searchParams.has("banned")) await visitor.session?.endOrThrow();
        if (!visitor.session) throw redirect("/");
        return "${PRIVATE_TEXT}";
      }
      export default ({ loaderData }: Route.ComponentProps) => <p>{loaderData}</p>;`,
    "app/resource.ts": "export const action = () => new Response();",
    "app/root.tsx": `import { type PropsWithChildren, useEffect } from "react";
      import { Outlet, Scripts } from "react-router";
      import { sessionMiddleware } from "./session.server";
      export const middleware = [sessionMiddleware];
      export function Layout({ children }: PropsWithChildren) {
        useEffect(() => document.body.classList.add("hydrated"));
        return <html><head /><body>{children}<Scripts /></body></html>;
      }
      export const ErrorBoundary = () => <h1>Error</h1>;
      export default () => <Outlet />;`,
  }),
};
