/**
 * @module
 * The Next.js app under vinext, with the settings of `create-next-app` 16.4 and
 * `vinext init --legacy-wrangler-cloudflare-init`.
 */
import { type App, assets, LATEST_DATE, VITE } from "./app.ts";
import { next } from "./next.ts";

const base = next({ cacheComponents: true });
const { "@opennextjs/cloudflare": _adapter, ...dependencies } = base.dependencies;

/** Makes the two replacements that the manual asks for. */
const withoutOpenNext = (code: string) =>
  code
    .replace(
      '{ getCloudflareContext } from "@opennextjs/cloudflare"',
      '{ env } from "cloudflare:workers"',
    )
    .replaceAll("getCloudflareContext().env", "env");

export const vinext: App = {
  ...base,
  variant: "vinext",
  dependencies: {
    ...dependencies,
    ...VITE,
    vinext: "1.4.0",
    "@cloudflare/vite-plugin": "1.72.0",
    "@vitejs/plugin-react": "6.4.0",
    "@vitejs/plugin-rsc": "0.5.41",
    "react-server-dom-webpack": "19.3.1",
  },
  scripts: { worker: "wrangler types && vite build && tsc" },
  manifest: { type: "module" },
  wrangler: {
    main: "vinext/server/fetch-handler",
    assets: {
      ...assets("dist/client"),
      html_handling: "none",
      not_found_handling: "none",
      run_worker_first: ["/*", "!/_next/static/*", "!/*/_next/static/*"],
    },
    compatibility_date: LATEST_DATE,
    compatibility_flags: ["nodejs_compat"],
  },
  builtConfig: "dist/server/wrangler.json",
  files(examples) {
    const { "open-next.config.ts": _config, ...files } = base.files(examples);
    return {
      ...Object.fromEntries(
        Object.entries(files).map(([path, code]) => [path, withoutOpenNext(code)]),
      ),
      "next.config.ts": "export default { cacheComponents: true, partialPrefetching: true };",
      "vite.config.ts": `import { cloudflare } from "@cloudflare/vite-plugin";
        import vinext from "vinext";
        const viteEnvironment = { name: "rsc", childEnvironments: ["ssr"] };
        export default { plugins: [vinext(), cloudflare({ viteEnvironment })] };`,
    };
  },
};
