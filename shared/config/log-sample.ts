/** Only one in this many successful requests is logged, because Cloudflare bills logs by size. */
export const LOG_SAMPLE_INTERVAL = 1_000;
