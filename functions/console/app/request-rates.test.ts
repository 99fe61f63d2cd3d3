import { describe, it } from "vitest";
import { readMetrics, trafficBetween } from "./request-rates.ts";

const text = (
  requests: number,
  errors: number,
  fast: number,
) => `# HELP edge_kv_requests_total Requests answered, by HTTP status.
edge_kv_requests_total{pattern="leaderboard",operation="top",status="200"} ${requests - errors}
edge_kv_requests_total{pattern="leaderboard",operation="top",status="503"} ${errors}
edge_kv_request_duration_seconds_bucket{pattern="leaderboard",operation="top",le="0.01"} ${fast}
edge_kv_request_duration_seconds_bucket{pattern="leaderboard",operation="top",le="0.1"} ${requests}
edge_kv_request_duration_seconds_bucket{pattern="leaderboard",operation="top",le="+Inf"} ${requests}
edge_kv_request_duration_seconds_count{pattern="leaderboard",operation="top"} ${requests}
`;

describe("traffic", () => {
  it("is the difference between two readings", ({ expect }) => {
    const traffic = trafficBetween(
      readMetrics(text(1000, 0, 1000)),
      readMetrics(text(1100, 5, 1090)),
      10,
    );
    expect(traffic.get("leaderboard")).toEqual({ perSecond: 10, errorsPerSecond: 0.5, p95Ms: 100 });
  });

  it("has no percentile without requests", ({ expect }) => {
    const same = readMetrics(text(10, 0, 10));
    expect(trafficBetween(same, same, 10).get("leaderboard")).toEqual({
      perSecond: 0,
      errorsPerSecond: 0,
      p95Ms: null,
    });
  });
});
