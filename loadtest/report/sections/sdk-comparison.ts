/**
 * @module
 * Compares our limiter with `@upstash/ratelimit`.
 */
import { compact, whole } from "../../statistics/format.ts";
import type { Results } from "../../statistics/results.ts";
import { SDK_NAME } from "../../statistics/sdk-comparison.ts";
import type { Markup } from "../markup.ts";
import { percentile, withInterval } from "./numbers.ts";
import { number, paragraph, section, table } from "./table.ts";

export function sdkSection({ limiters }: Results): Markup | null {
  if (limiters.length === 0) return null;
  return section(
    "limiters",
    `rate-limiting compared with ${SDK_NAME}`,
    paragraph(
      "One caller alternates between two routes of the service: a check of a stored policy, and a route behind the SDK's middleware. Both allow 100 requests per minute in a sliding window, and every request is allowed. The ranges are 95 % confidence intervals.",
    ),
    table(
      null,
      ["Limiter", ...["Requests", "Mean, ms", "P50, ms", "P99, ms", "Round trips"].map(number)],
      limiters.map(({ name, requests, meanMs, p50Ms, p99Ms, roundTrips }) => [
        name,
        whole(requests),
        withInterval(meanMs),
        percentile(p50Ms),
        percentile(p99Ms),
        roundTrips === null ? "not counted" : compact(roundTrips),
      ]),
    ),
  );
}
