import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import type { SstableStore } from "../../../../durable-objects/bloom-sstable/sstable-store.ts";
import { CALLER_OPS_MAX } from "../../../../durable-objects/bloom-sstable/write/idempotency-cache.ts";
import { assert } from "../../../../shared/kernel/assert.ts";
import { objectName } from "../../../bloom-sstable/store-calls.ts";
import { depsFor } from "../../../runtime/deps.ts";

const GROUP_SIZE = 500;

/** Gives a sorted store as many writes as it can remember. They skip the Worker, which would take a minute. */
export async function fillStore(store: string): Promise<void> {
  const { instance } = depsFor(env, { deadlineMs: 1, waitUntil() {} }).config;
  const stub = env.SSTABLE_STORE.getByName(objectName(instance, { tenant: "test", store }));
  const deletion = { key: "filler", content: null, condition: { kind: "none" } } as const;
  for (let first = 0; first < CALLER_OPS_MAX; first += GROUP_SIZE) {
    await runInDurableObject(stub, async (object: SstableStore) => {
      const write = async (_: unknown, at: number) => {
        const op = { id: `filler-${first + at}`, body: "b", nonce: "n" };
        const reply = await object.write({ ...deletion, op, expiresAtMs: Date.now() + 10_000 });
        assert(reply.kind === "answered" && reply.answer.kind === "deleted", "the store writes");
      };
      await Promise.all(Array.from({ length: GROUP_SIZE }, write));
    });
  }
}
