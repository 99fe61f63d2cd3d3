import { env, exports } from "cloudflare:workers";
import { describe, inject, it, vi } from "vitest";
import { createTestService, withOwnHub } from "../test/app-fixture.ts";
import { tryExamples } from "../test/examples.ts";

/** Operations that would change the deployment, delete all tenants' data or need Cloudflare, and those that depend on them. */
const REFUSED: Readonly<Record<string, string>> = {
  "bloom-sstable.plan-rewind": "cannot_rewind",
  "bloom-sstable.get-rewind": "bad_name",
  "bloom-sstable.apply-rewind": "bad_name",
  "coordinator-ring.join": "unknown_node",
  "coordinator-ring.bootstrap": "bad_body",
  "coordinator-ring.recover": "bad_body",
  "coordinator-ring.operation": "no_such_operation",
  "coordinator-ring.leave": "unknown_node",
  "quorum-consistency.bootstrap": "bad_body",
  "sharding-replica.add-shard": "unknown_shard",
  "sharding-replica.get-migration": "no_such_migration",
  "sharding-replica.roll-back": "no_such_migration",
  "sharding-replica.fail-over": "unknown_shard",
  "sharding-replica.bootstrap": "bad_body",
  "sharding-replica.remove-shard": "unknown_shard",
};

/**
 * Stores what two examples need and no other example creates: a watched key, and a delayed message with its idempotency
 * key.
 */
async function prepare(url: string, { headers, body }: RequestInit): Promise<void> {
  const send = async (to: string, method: string, value: object, more = {}) => {
    const init = { method, body: JSON.stringify(value) };
    const all = { ...headers, "Content-Type": "application/json", ...more };
    await (await exports.default.fetch(to, { ...init, headers: all })).text();
  };
  if (url.endsWith("/watch")) await send(url.replace(/\/watch$/, ""), "PUT", { isOn: true });
  if (url.endsWith("/cancel")) {
    const key = { "Idempotency-Key": JSON.parse(String(body)).idempotencyKey };
    await send(url.replace(/cancel$/, "messages"), "POST", { payload: 1, delayMs: 600_000 }, key);
  }
}

/** A probe has one second, whatever the request's deadline, so a store that stalls is rightly reported as down. */
function untilReady(url: string): Promise<Response> {
  const { call } = createTestService({ env: withOwnHub(env), key: "" });
  return vi.waitFor(
    async () => {
      const { text, status, headers } = await call(url);
      if (status === 503) throw new Error(text);
      return new Response(text, { status, headers });
    },
    { timeout: 30_000, interval: 1_000 },
  );
}

describe("the examples of the OpenAPI document", () => {
  it("work in sequence, and change only what they created", async ({ expect }) => {
    const answers = await tryExamples({
      async fetch(url, init) {
        await prepare(url, init);
        return url.endsWith("/health/ready") ? untilReady(url) : exports.default.fetch(url, init);
      },
      key: inject("apiKey"),
    });
    const output = answers.map(({ operation, status, code }) => [
      operation.operationId,
      status < 400 ? "works" : code,
    ]);
    expect(output).toEqual(
      answers.map(({ operation: { operationId: id } }) => [id, REFUSED[id] ?? "works"]),
    );
  });
});
