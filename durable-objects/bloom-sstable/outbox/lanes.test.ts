import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { AddressedMessage } from "../write-types.ts";
import {
  LANE_BYTES_MAX,
  LANE_MESSAGES_MAX,
  LaneQuota,
  type LaneSize,
  laneOf,
  PENDING_TOPICS_MAX,
} from "./lanes.ts";
import { OutboxRows } from "./outbox-rows.ts";

const to = (topic: string, { bytes = 1, delayMs = 0 } = {}): AddressedMessage => ({
  to: { instance: "i", tenant: "main", topic },
  key: undefined,
  payload: new Uint8Array(bytes).fill(0x31),
  delayMs,
  deliverAtMs: undefined,
});

describe("the quota of one commit", () => {
  it.for<LaneSize>([
    { messages: LANE_MESSAGES_MAX - 2, bytes: 0 },
    { messages: 1, bytes: LANE_BYTES_MAX - 2 },
  ])("fills a lane of %j exactly, and counts no rejected batch", (size, { expect }) => {
    const lane = laneOf(to("a"));
    const quota = new LaneQuota({
      lanes: () => [lane],
      size: (name) => (name === lane ? size : { messages: 0, bytes: 0 }),
    });
    expect(quota.reserve([to("a")])).toBeNull();
    expect(quota.reserve([to("b"), to("a"), to("a")])).toBe("a");
    expect(quota.reserve([to("a")])).toBeNull();
    expect(quota.reserve([to("a")])).toBe("a");
    expect(quota.reserve([to("a", { delayMs: 1 })])).toBeNull();
  });

  it("counts stored and staged topics, each once", ({ expect }) => {
    const rows = new OutboxRows(nodeSql());
    rows.keep(
      Array.from({ length: PENDING_TOPICS_MAX - 1 }, (_, at) => to(`t${at}`)),
      0,
    );
    const quota = new LaneQuota(rows);
    expect(quota.reserve([to("x"), to("y")])).toBe("y");
    expect(quota.reserve([to("y"), to("t0", { delayMs: 1 })])).toBeNull();
    expect(quota.reserve([to("x")])).toBe("x");
  });
});

it("a lane's size follows its rows", ({ expect }) => {
  const [rows, lane] = [new OutboxRows(nodeSql()), laneOf(to("a"))];
  rows.keep([to("a", { bytes: 3 }), to("b"), to("a", { bytes: 5 })], 0);
  rows.keep([to("a", { bytes: 7 })], 0);
  expect(rows.size(lane)).toEqual({ messages: 3, bytes: 15 });
  rows.removeOldest(lane, 1);
  expect(rows.size(lane)).toEqual({ messages: 2, bytes: 12 });
});
