/** Settling a message while Redis fails for longer than one call retries. */
import { afterEach, beforeEach, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import type { Settlement } from "../../acknowledge.ts";
import { PermanentError } from "../../consumers/index.ts";
import { createConsumedTopic, until } from "./fixture.ts";

/** No redelivery can settle a message instead. */
const RESERVED = { visibilityMs: 3_600_000 };

beforeEach(() => {
  spyOnLog("warn");
  spyOnLog("error");
});
afterEach(() => void vi.restoreAllMocks());

/** Makes the next requests of this kind reach Redis after their expiry. A write gives up after two of them. */
function expireRequests(topic: string, kind: Settlement["kind"], count: number) {
  const requests = { left: count };
  const expiry = new RegExp(`\\d{13}(?="?,"?\\d{13}"?,"${kind}")`);
  const original = globalThis.fetch;
  vi.spyOn(globalThis, "fetch").mockImplementation((input, init) => {
    const body = String(init?.body);
    if (requests.left === 0 || !body.includes(topic) || !expiry.test(body))
      return original(input, init);
    requests.left -= 1;
    return original(input, { ...init, body: body.replace(expiry, "1") });
  });
  return requests;
}

it("a finished message is acknowledged, and does not run again", async ({ expect }) => {
  const { name, topic, seen, stats } = createConsumedTopic(RESERVED);
  const requests = expireRequests(name, "ack", 14);
  await topic.send(1);
  await until(() => requests.left === 0);
  await until(async () => (await stats()).pending === 0);
  expect(seen).toHaveLength(1);
});

it("a permanent failure becomes a dead letter, and is reported once", async ({ expect }) => {
  const onError = vi.fn();
  const handle = () => Promise.reject(new PermanentError("No mailbox"));
  const { name, topic, stats } = createConsumedTopic({ ...RESERVED, handle, onError });
  const requests = expireRequests(name, "nack", 6);
  await topic.send(1);
  await until(async () => requests.left === 0 && (await stats()).dead === 1);
  expect(onError).toHaveBeenCalledOnce();
});

it("a message that must wait for its key loses no delivery", async ({ expect }) => {
  const { name, topic, seen } = createConsumedTopic({ ...RESERVED, perKey: 1 });
  const requests = expireRequests(name, "return", 4);
  await topic.sendAll([1, 2].map((payload) => ({ payload, key: "ann" })));
  await until(() => requests.left === 0 && seen.length === 2);
  expect(seen).toMatchObject([{ deliveries: 1 }, { deliveries: 1 }]);
});

it.for(["ack", "nack"])("%s outlasts a temporary rate limit", async (kind, { expect }) => {
  const handle = () => kind === "nack" && Promise.reject(new PermanentError("No mailbox"));
  // Shorter than the error's `retryAfterMs`.
  const { name, topic, seen, stats } = createConsumedTopic({ visibilityMs: 59_000, handle });
  const error = "Your database has been temporarily rate-limited, please contact support.";
  let rejectionsLeft = 2;
  const original = globalThis.fetch;
  vi.spyOn(globalThis, "fetch").mockImplementation(async (input, init) => {
    const body = String(init?.body);
    if (rejectionsLeft === 0 || !body.includes(name) || !body.includes(`"${kind}"`))
      return original(input, init);
    rejectionsLeft -= 1;
    return Response.json({ error }, { status: 400 });
  });
  await topic.send(1);
  await until(async () => rejectionsLeft === 0 && (await stats()).pending === 0);
  expect(seen).toHaveLength(1);
});
