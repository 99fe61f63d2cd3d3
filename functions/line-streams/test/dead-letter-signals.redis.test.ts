import { describe, expect, it } from "vitest";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { withFault } from "../../../local/testing/write-contract.ts";
import type { TopicSignal } from "../../../shared/protocols/metrics/health-signals.ts";
import { settle } from "../acknowledge.ts";
import { fetchMessages } from "../poll.ts";
import { openQueue } from "./manage/queue.ts";

const redis = useDirectRedis();

describe.for([false, true])(
  "monitoring hears of a new dead letter (lost response: %s)",
  (isLost) => {
    it.for([
      ["error", 1, 1],
      ["permanent error", 5, 1],
      ["timeout", 1, 1],
      ["error", 5, 0],
      ["timeout", 5, 0],
    ] as const)("after one %s with maxDeliveries %i: %i", async ([cause, maxDeliveries, dead]) => {
      const { link, fixture, calls, of, send, stats } = await openQueue(redis, {
        maxDeliveries,
      });
      await send("a");
      const messages = await calls.take(of.topic);
      const { group, due } = fixture.keys(of.topic).group(of.group);
      await redis.command(["ZUNIONSTORE", due(0), 1, due(0), "WEIGHTS", 0]);
      await redis.command(["HDEL", group, "quiet"]);
      const signals: TopicSignal[] = [];
      const fail = (): Promise<unknown> => {
        const context = {
          ...fixture.request(),
          note: (_: string, signal: TopicSignal) => signals.push(signal),
        };
        const failure = { error: "Bounced", permanent: cause === "permanent error" };
        return cause === "timeout"
          ? fetchMessages(context, { ...of, consumer: "bob", max: 1, waitMs: 0 }, context.attempts)
          : settle(context, of, messages, { kind: "nack", delayMs: 0, failure });
      };
      await (isLost ? withFault(link, { kind: "drop-response" }, fail) : fail());
      expect(await stats()).toMatchObject({ dead });
      const reported = signals.flatMap((signal) => ("newLetter" in signal ? signal.newLetter : []));
      expect(reported).toEqual(isLost ? ["possible"] : Array(dead).fill("certain"));
    });
  },
);
