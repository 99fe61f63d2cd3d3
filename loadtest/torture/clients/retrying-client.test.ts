import { it } from "vitest";
import { Tally } from "../run-totals.ts";
import type { KeyResponse } from "./http-mapping.ts";
import type { KeyClient } from "./key-client.ts";
import { LiveKey } from "./live-key.ts";
import { RetryingClient } from "./retrying-client.ts";

const DONE: KeyResponse = { status: 201, etag: '"1"', isReplayed: false, text: '{"version":"1"}' };
const FAILED: KeyResponse = { status: 500, etag: null, isReplayed: false, text: "Internal error" };

it("reports a replayed write whose response violates the contract", async ({ expect }) => {
  const replies = [DONE, FAILED];
  const client = { hasSessions: false, send: async () => replies.shift() } as unknown as KeyClient;
  const tally = new Tally(0);
  const clock = () => 0;
  // With this `random`, every write has an Idempotency-Key and is replayed.
  const caller = new RetryingClient({ name: "client", client, random: () => 0, clock, tally });
  const key = new LiveKey("k", "busy", { clock, lateMs: 0 });
  await caller.call(key, { kind: "write", value: "a" });
  expect(replies).toEqual([]);
  expect(tally.breaches).toEqual(['write "a" on key k, sent again: 500 Internal error']);
});
