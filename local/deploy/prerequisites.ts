/** @module The accounts and secrets that a first deployment needs. */
import { commandText, pagePath } from "../command/install-location.ts";
import { NEON, PLANS, PRICES, PRICES_AS_OF, type Price, type Provider } from "../costs/prices.ts";

function freePerDay(count: Price["count"]): string {
  const free = PRICES.find((price) => price.count === count)?.freePerDay ?? 0;
  return Math.floor(free).toLocaleString("en-US");
}

/** The base price of the provider's first plan that has one. */
function lowestBase(provider: Provider): string {
  return `$${PLANS[provider].find(({ baseUsd }) => baseUsd > 0)?.baseUsd ?? 0}`;
}

/** Describes the required accounts, their prices and the secrets. */
export function neededText(): string {
  return `A deployment of all ten patterns needs three accounts. When idle, each costs $0 a month on its free plan (prices as of ${PRICES_AS_OF}).

1. Cloudflare. To sign in: npx wrangler login
   Free: ${freePerDay("workerRequests")} requests a day. The paid plan costs ${lowestBase("Cloudflare")} a month, even when idle.
2. Upstash: one Redis database, in a single region, with eviction off.
   It gives you the secrets UPSTASH_REDIS_REST_URL and UPSTASH_REDIS_REST_TOKEN.
   Free: ${freePerDay("redisCommands")} commands a day. Pay as you go costs $0 when idle. A fixed plan costs ${lowestBase("Upstash")} a month or more.
3. Neon: one Postgres project, in the same region. It gives you the secret DATABASE_URL.
   Free: awake for ${Math.floor(NEON.freeHoursPerDay)} hours a day. It suspends when idle, and a paid plan then bills only storage.

Locks, rate limits and bloom-sstable need only Cloudflare. To try it without an account, add --temporary.

You generate two more secrets yourself:
   ${commandText("make-secret")} API_KEYS
   ${commandText("make-secret")} SESSION_SECRETS

The steps are in ${pagePath("docs/deploying.md")}. To estimate your monthly cost: ${commandText("costs")}
`;
}
