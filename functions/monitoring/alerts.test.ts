import { describe, it } from "vitest";
import { depsFor } from "../runtime/deps.ts";
import { evaluateAlerts } from "./alerts.ts";

const { config } = depsFor({}, { deadlineMs: 1, waitUntil: () => {} });

function confirmedCauses(
  failure: { pattern: string; cause: string },
  down: readonly string[],
  settings: typeof config,
) {
  const failing = [{ ...failure, forMs: 30_000, isAlarm: false }];
  const findings = { failing, stopped: [], isEmptied: false, withDeadLetters: [] };
  const dependencies = down.map((name) => ({ name, state: "down", latencyMs: null }) as const);
  return evaluateAlerts(settings, findings, dependencies).map((alert) => alert.cause);
}

describe("failures that raise no alert by themselves", () => {
  it.for([
    ["leaderboard", "redis_unavailable", ["redis"], true],
    ["leaderboard", "redis_unavailable", ["node/a", "node/b"], false],
    ["coordinator-ring", "redis_unavailable", ["node/a"], false],
    ["coordinator-ring", "redis_unavailable", ["node/a", "node/b"], true],
    ["distributed-lock", "durable_object_unavailable", ["node/a", "node/b"], true],
    ["cache-aside", "invalidation_pending", ["redis"], true],
    ["cache-aside", "invalidation_pending", ["postgres"], false],
    ["bloom-sstable", "durable_object_unavailable", ["redis"], false],
  ] as const)(
    "of %s (%s) are confirmed if %s is down: %s",
    ([pattern, cause, down, fires], { expect }) => {
      const causes = confirmedCauses({ pattern, cause }, down, config);
      expect(causes).toEqual(fires ? [cause] : []);
    },
  );
});

describe("an error about missing nodes", () => {
  const redisNodes = ["a", "b", "c"].map((id) => ({
    id,
    url: "",
    token: "",
    role: "voter" as const,
  }));
  it.for([
    ["distributed-lock", "too_few_nodes", ["node/a"], false, redisNodes],
    ["distributed-lock", "too_few_nodes", ["node/a", "node/b"], true, redisNodes],
    ["coordinator-ring", "no_leader", ["node/a", "node/b"], true, redisNodes],
    ["coordinator-ring", "too_few_replicas", ["node/a", "node/b"], true, redisNodes],
    ["quorum-consistency", "contended", ["node/a", "node/b"], false, redisNodes],
    ["quorum-consistency", "deadline", ["redis"], false, redisNodes],
    ["quorum-consistency", "deadline", ["redis"], true, null],
  ] as const)(
    "of %s (%s) is confirmed if %s is down: %s",
    ([pattern, cause, down, fires, nodes], { expect }) => {
      const causes = confirmedCauses({ pattern, cause }, down, { ...config, redisNodes: nodes });
      expect(causes).toEqual(fires ? [cause] : []);
    },
  );
});

it("does not blame requests for a store's stuck messages", ({ expect }) => {
  const failing = [{ pattern: "bloom-sstable", cause: "outbox_stalled", forMs: 0, isAlarm: true }];
  const findings = { failing, stopped: [], isEmptied: false, withDeadLetters: [] };
  expect(evaluateAlerts(config, findings, [])).toMatchObject([
    { cause: "outbox_stalled", detail: expect.stringMatching(/^Messages of a store's batches/) },
  ]);
});
