/** What `wrangler types` declares in the reader's project. */
interface Env {
  BETTER_AUTH_SECRET: string;
  DATABASE_URL: string;
  OAUTH_CLIENT_ID: string;
  OAUTH_CLIENT_SECRET: string;
  SETTINGS: KVNamespace;
  UPSTASH_REDIS_REST_URL: string;
  UPSTASH_REDIS_REST_TOKEN: string;
}

/** What the build of Next.js generates. */
declare module "*/.open-next/worker.js" {
  const worker: ExportedHandler<Env>;
  export default worker;
}
