/**
 * @module
 * Nuxt, with the settings of its minimal template and `create-cloudflare` 2.74.
 */
import { type App, AUTHENTICATE, assets, CREATE_CLOUDFLARE_DATE, links } from "./app.ts";

const ENV_TYPES = '/// <reference types="../_cloudflare/env.d.ts" />';

export const nuxt: App = {
  name: "nuxt",
  endpoint: "/api/session",
  dependencies: {
    nuxt: "4.7.1",
    "nitro-cloudflare-dev": "0.2.2",
    nitropack: "2.14.0",
    vue: "3.5.48",
    "vue-router": "5.7.7",
    "vue-tsc": "3.4.5",
    typescript: "5.9.3",
  },
  scripts: { worker: "wrangler types && nuxt build && nuxt typecheck" },
  tsconfig: {
    files: [],
    references: ["app", "server", "shared", "node"].map((part) => ({
      path: `./.nuxt/tsconfig.${part}.json`,
    })),
  },
  wrangler: {
    main: ".output/server/index.mjs",
    assets: assets(".output/public"),
    compatibility_date: CREATE_CLOUDFLARE_DATE,
  },
  builtConfig: ".output/server/wrangler.json",
  actions: { signIn: "/api/session", signOut: "/api/session" },
  files: (examples) => ({
    ...examples,
    "nuxt.config.ts": `export default defineNuxtConfig({
      compatibilityDate: "2025-07-15",
      devtools: { enabled: true },
      nitro: { preset: "cloudflare_module", cloudflare: { deployConfig: true, nodeCompat: true } },
      modules: ["nitro-cloudflare-dev"],
    });`,
    "app/app.vue": `<script setup>onNuxtReady(() => document.body.classList.add("hydrated"));</script>
      <template><NuxtPage /></template>`,
    "app/pages/links.vue": `<template><nav>${links({ tag: "NuxtLink", attribute: "to" })}</nav></template>`,
    "app/env.d.ts": ENV_TYPES,
    "server/env.d.ts": ENV_TYPES,
    "_cloudflare/env.d.ts": `/// <reference types="../worker-configuration.d.ts" />
      export {};
      declare module "h3" {
        interface H3EventContext { cloudflare: { request: Request; env: Env; context: ExecutionContext } }
      }`,
    "server/inferred-types.ts": `const { userId } = await $fetch("/api/session");
      userId satisfies string | undefined;
      // @ts-expect-error
      userId satisfies number;
      export {};`,
    "server/utils/authenticate.ts": AUTHENTICATE,
    // After a click on a link, the page's query reaches the server only as the referrer of its request for data.
    "server/middleware/ban.ts": `const ban = defineSessionHandler(async (event, { session }) => {
        await session?.endOrThrow();
        if (!event.path.startsWith("/api/")) return sendRedirect(event, "/");
      });
      export default defineEventHandler((event) => {
        const page = event.path === "/api/private" ? getHeader(event, "Referer") : event.path;
        if (page?.endsWith("?banned")) return ban(event);
      });`,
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
