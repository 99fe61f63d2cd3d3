/**
 * @module
 * Next.js, with the settings of `create-next-app` 16.4 and `opennextjs-cloudflare migrate`.
 */
import { type App, AUTHENTICATE, assets, LATEST_DATE, links, PRIVATE_TEXT, REACT } from "./app.ts";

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

const TSCONFIG = {
  compilerOptions: {
    allowJs: true,
    esModuleInterop: true,
    incremental: true,
    isolatedModules: true,
    jsx: "react-jsx",
    lib: ["dom", "dom.iterable", "esnext"],
    module: "esnext",
    moduleResolution: "bundler",
    noEmit: true,
    paths: { "@/*": ["./*"] },
    plugins: [{ name: "next" }],
    resolveJsonModule: true,
    skipLibCheck: true,
    strict: true,
    target: "ES2017",
  },
  include: [
    "next-env.d.ts",
    "**/*.ts",
    "**/*.tsx",
    "**/*.mts",
    ".next/types/**/*.ts",
    ".next/dev/types/**/*.ts",
  ],
  exclude: ["node_modules"],
};

export const next = ({ cacheComponents }: { cacheComponents: boolean }): App => ({
  name: "next",
  page: "nextjs.md",
  ...(cacheComponents ? {} : { variant: "no-cache-components" }),
  endpoint: "/callback",
  dependencies: {
    // This OpenNext fails on every request with Next.js 16.5.3.
    next: "16.4.6",
    "@opennextjs/cloudflare": "1.20.18",
    typescript: "5.9.3",
    "@types/node": "20.19.43",
    ...REACT,
  },
  scripts: { worker: "opennextjs-cloudflare build", build: "next build" },
  manifest: {},
  tsconfig: TSCONFIG,
  wrangler: {
    main: ".open-next/worker.js",
    assets: assets(".open-next/assets"),
    images: { binding: "IMAGES" },
    compatibility_date: LATEST_DATE,
    compatibility_flags: ["nodejs_compat", "global_fetch_strictly_public"],
    services: [{ binding: "WORKER_SELF_REFERENCE", service: "next" }],
    r2_buckets: [{ binding: "NEXT_INC_CACHE_R2_BUCKET", bucket_name: "next-cache" }],
  },
  files: (examples) => ({
    ...examples,
    "next.config.ts": `export default { ${cacheComponents ? "cacheComponents: true, partialPrefetching: true" : ""} };
      import("@opennextjs/cloudflare").then((adapter) => adapter.initOpenNextCloudflareForDev());`,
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
    "app/links/page.jsx": `import Link from "next/link";
      export default () => <nav>${links({ tag: "Link" })}</nav>;`,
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
      }
      const home = () => new Response(null, { status: 303, headers: { Location: "/" } });
      export const POST = (request) =>
        request.url.endsWith("?withSession")
          ? withSession(request, getCloudflareContext().env, (visitor) => signIn(visitor).then(home))
          : visit((visitor) => signIn(visitor).then(() => redirect("/")));`,
  }),
});
