import { env } from "cloudflare:workers";
import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { createTestService, withOwnHub } from "./app-fixture.ts";
import { stalledBody } from "./stalled-body.ts";

const { call, works } = createTestService({ env: withOwnHub(env), key: inject("apiKey") });

const NAME = `late-${crypto.randomUUID()}`;
const TOPIC = `/line-streams/topics/${NAME}`;
const JSON_TYPE = { "Content-Type": "application/json" };

async function startUpload(path: string, text: string) {
  const body = stalledBody(text);
  const headers = { ...JSON_TYPE, "Kv-Deadline-Ms": "1" };
  const answer = call(path, { method: "POST", headers, body: body.stream });
  await body.isRead;
  return async () => {
    body.finish();
    return (await answer).status;
  };
}

/** Returns the status for a body that ends after the deadline, and for the same body padded to 100 kB. */
async function sendLate(path: string, body: object) {
  const finishSmall = await startUpload(path, JSON.stringify(body));
  const finishLarge = await startUpload(path, JSON.stringify(body).padEnd(100_000));
  // The large one releases its memory at its deadline, which is the later one.
  await works.at(-1);
  return [await finishSmall(), await finishLarge()];
}

beforeEach(() => {
  spyOnLog("error");
  spyOnLog("warn");
});

describe("a body that ends after the deadline is served, unless it is large,", () => {
  it("for a check that fails open", async ({ expect }) => {
    const policy = { name: NAME, algorithm: "gcra", limit: 5, windowMs: 60_000, onError: "open" };
    const statuses = await sendLate("/rate-limiting/limiter/check", { policy, key: "ann" });
    expect(statuses).toEqual([200, 504]);
  });

  it("for a lock with a wait", async ({ expect }) => {
    const body = { owner: "ann", ttlMs: 30_000, waitMs: 10_000 };
    expect(await sendLate(`/distributed-lock/${NAME}/locks/a/acquire`, body)).toEqual([200, 504]);
  });

  it("for a long poll", async ({ expect }) => {
    const setup = [
      await call(`${TOPIC}/messages`, {
        method: "POST",
        body: '{"payload":1}',
        headers: JSON_TYPE,
      }),
      await call(`${TOPIC}/groups/g`, { method: "PUT", body: "{}", headers: JSON_TYPE }),
    ];
    expect(setup.map(({ status }) => status)).toEqual([201, 201]);
    const body = { consumer: "ann", max: 1, waitMs: 10_000 };
    expect(await sendLate(`${TOPIC}/groups/g/poll`, body)).toEqual([200, 504]);
  });
});
