/** Only one in this many successful requests is logged, because Cloudflare bills logs by size. */
export const LOGGED_ONE_IN = 1_000;
