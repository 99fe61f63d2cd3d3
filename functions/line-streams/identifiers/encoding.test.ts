import * as fc from "fast-check";
import { describe, it } from "vitest";
import { encodeGroup, parseGroup } from "../../../shared/protocols/line-streams/group-config.ts";
import {
  encodeLimits,
  parseTopic,
  partitionOfKey,
} from "../../../shared/protocols/line-streams/topic-config.ts";
import { decodeEventId, encodeEventId } from "../http/subscribe.ts";
import { decodeCursor, encodeCursor, isCursorOf } from "./cursor.ts";
import { messageId, parseMessageId, parseProducedAt } from "./message-id.ts";
import { decodeReceipt, encodeReceipt } from "./receipt.ts";

const place = fc.record({
  partition: fc.integer({ min: 0, max: 63 }),
  streamId: fc.tuple(fc.nat(), fc.nat()).map(([ms, sequence]) => `${ms}-${sequence}`),
});
const GROUP = parseGroup("1 revision-of-a-group 9 4 latest 1000 1 1");
const nonce = fc.stringMatching(/^[A-Za-z0-9_-]{22}$/);
const NOT_WRITTEN = ["", "1", "x", "1-1", "1-1-1-1", "1.1.1-1", "1.1.1-1.short", "2.1.1-1."];

describe("an opaque identifier", () => {
  it("survives encoding and decoding: message ids, receipts, cursors, event ids", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(place, nonce, fc.array(place, { maxLength: 20 }), (at, nonce, unsent) => {
        expect(parseMessageId(messageId(at))).toEqual(at);
        const cursor = decodeCursor(encodeCursor(at, GROUP));
        expect(cursor).toEqual({ ...at, group: "revision" });
        expect(cursor !== null && isCursorOf(cursor, GROUP)).toBe(true);
        expect(decodeReceipt(encodeReceipt({ ...at, nonce }))).toEqual({ ...at, nonce });
        const event = { claimedAtMs: 1_795_400_000_000, nonce, unsent };
        expect(decodeEventId(encodeEventId(event))).toEqual(event);
      }),
    );
  });

  it("is rejected in any other format", ({ expect }) => {
    for (const text of NOT_WRITTEN) {
      expect([parseMessageId(text), decodeReceipt(text), decodeEventId(text)], text).toEqual([
        null,
        null,
        null,
      ]);
    }
    for (const text of ["", "1-1", "1.1-1", "5-6-7", "1.1-1.", "1.1-1.short", "1.1-1.revision2"]) {
      expect([text, decodeCursor(text)]).toEqual([text, null]);
    }
  });

  it("reveals when a message was produced", ({ expect }) => {
    expect(parseProducedAt("1795400000000-3")).toBe(1_795_400_000_000);
  });

  it("can hold a configuration", ({ expect }) => {
    const topic = { partitions: 4, maxLength: null, retentionMs: 5 };
    expect(parseTopic(`1 r 9 4 ${encodeLimits(topic)}`)).toMatchObject({
      ...topic,
      revision: "r",
      createdAtMs: 9,
    });
    const group = { from: "latest", visibilityMs: 1_000, maxDeliveries: 3, ordered: true };
    expect(parseGroup(`1 r 9 4 ${encodeGroup(group)}`)).toMatchObject({ ...group, partitions: 4 });
    expect(() => parseTopic("2 r 9 4 - -")).toThrow();
    expect(() => parseGroup("2 r 9 4 latest 1 1 1")).toThrow();
  });
});

describe("the partition of a key", () => {
  it("never changes", ({ expect }) => {
    const known = ["", "a", "order-1", "order-2", "straße", "😀"].map((key) =>
      partitionOfKey(key, 64),
    );
    expect(known).toEqual([11, 51, 28, 0, 11, 10]);
  });

  it("spreads similar keys evenly", ({ expect }) => {
    for (const partitions of [2, 4, 7, 64]) {
      const counts = new Array<number>(partitions).fill(0);
      for (let i = 0; i < 64_000; i += 1) {
        const partition = partitionOfKey(`customer-${i}`, partitions);
        counts[partition] = (counts[partition] ?? 0) + 1;
      }
      expect(Math.min(...counts)).toBeGreaterThan((64_000 / partitions) * 0.85);
      expect(Math.max(...counts)).toBeLessThan((64_000 / partitions) * 1.15);
    }
  });
});
