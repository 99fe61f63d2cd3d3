/** A provider's restore, which first empties Redis, and later replaces whatever was written in between. */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeEach, describe, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import type { GroupWatch } from "../../consumers/lost-group.ts";
import { call, createConsumedTopic, redis, until } from "./fixture.ts";

type Consumed = ReturnType<typeof createConsumedTopic>;

const HOUR_MS = 3_600_000;
let losses: string[];

beforeEach(() => {
  losses = [];
  spyOnLog("warn").mockImplementation((line) => {
    if (String(line).includes("deleted or lost")) losses.push(String(line));
  });
});

const readState = ({ object }: Consumed) =>
  runInDurableObject(object(), (_, { storage }) => storage.kv.get<GroupWatch>("consumed"));
const countChecks = async (consumed: Consumed) => (await readState(consumed))?.lost?.checks ?? -1;

async function restartAndWake({ object }: Consumed) {
  await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
  await runDurableObjectAlarm(object());
}

async function sleepingUntilDue(settings?: Parameters<typeof createConsumedTopic>[0]) {
  const consumed = createConsumedTopic(settings);
  await consumed.topic.send("later", { delayMs: 2 * HOUR_MS });
  await until(async () => (await readState(consumed))?.awaited);
  await consumed.endAnnouncement();
  await until(async () => Number(await consumed.alarm()) > Date.now() + HOUR_MS);
  return consumed;
}

async function makeDue({ name, groupKeys }: Consumed) {
  const { delayed } = topicKeys({ instance: env.INSTANCE, tenant: "test" }, name);
  await redis("ZUNIONSTORE", delayed, 1, delayed, "WEIGHTS", 0);
  await redis("HDEL", groupKeys.group, "delayed");
}

/** Takes the topic's keys out of Redis, and returns a function that restores them with all messages due. */
async function loseTopic(consumed: Consumed) {
  const { name } = consumed;
  await makeDue(consumed);
  const forKeys = (part: string, command: string) =>
    `for _, key in ipairs(redis.call('KEYS', '*${part}*')) do redis.call(${command}) end `;
  const flip = "'RENAME', key, key:reverse()";
  await redis("EVAL", forKeys(name, flip), 0);
  return () =>
    redis("EVAL", forKeys(name, "'DEL', key") + forKeys([...name].reverse().join(""), flip), 0);
}

describe("a group that is lost with a message", () => {
  it.for(["this version", "0.9.0"])(
    "resumes after the restore, if %s has set its alarm",
    async (version, { expect }) => {
      const consumed = await sleepingUntilDue();
      if (version === "0.9.0") {
        const of = { tenant: "test", topic: consumed.name, group: "g" };
        const state = { of, expectedUntilMs: 0, failures: 0, quietUntilMs: 0 };
        await runInDurableObject(consumed.object(), (_, { storage }) =>
          storage.kv.put("consumed", state),
        );
      }
      const restore = await loseTopic(consumed);
      for (const checks of [0, 1, 2]) {
        await restartAndWake(consumed);
        await until(async () => (await countChecks(consumed)) >= checks);
      }
      expect((await call("GET", consumed.name)).status).toBe(404);
      await restore();
      await restartAndWake(consumed);
      await until(async () => (await consumed.alarm()) === null && consumed.seen.length > 0);
      expect(consumed.payloads()).toEqual(["later"]);
      expect(losses).toHaveLength(1);
    },
  );

  it.for(["earliest", "latest"] as const)(
    "resumes although a send has replaced it (from: %s)",
    async (from, { expect }) => {
      const consumed = await sleepingUntilDue({ from });
      const restore = await loseTopic(consumed);
      for (const [index, payload] of ["first", "second"].entries()) {
        await consumed.topicIn(inOtherIsolate(env)).send(payload);
        await until(
          async () => consumed.seen.length > index && (await consumed.stats()).pending === 0,
        );
      }
      await consumed.endAnnouncement();
      await until(
        async () => (await consumed.alarm()) === (await readState(consumed))?.lost?.checkAtMs,
      );
      await restore();
      await restartAndWake(consumed);
      await until(() => consumed.payloads().includes("later"));
      expect(losses).toHaveLength(1);
    },
  );

  it("is woken without a new message by the redrive that the manual suggests", async ({
    expect,
  }) => {
    const consumed = await sleepingUntilDue();
    const { topic, object, seen } = consumed;
    await makeDue(consumed);
    await runInDurableObject(object(), (_, { storage }) => storage.deleteAlarm());
    await topic.group("g").redrive({ ids: ["0-0-0"] });
    await until(() => seen.length > 0);
    expect(seen).toMatchObject([{ payload: "later" }]);
  });
});

it("a topic that is deleted without messages leaves no alarm and no warning", async ({
  expect,
}) => {
  const consumed = await sleepingUntilDue();
  await makeDue(consumed);
  await runDurableObjectAlarm(consumed.object());
  await until(async () => (await readState(consumed))?.awaited === null);
  await call("DELETE", consumed.name);
  await runInDurableObject(consumed.object(), (_, { storage }) =>
    storage.setAlarm(Date.now() + HOUR_MS),
  );
  await runDurableObjectAlarm(consumed.object());
  await until(async () => (await consumed.alarm()) === null);
  expect(losses).toEqual([]);
});

describe("a run that has not ended", () => {
  const hang = () => new Promise(() => {});
  const handle = ({ payload }: { payload: unknown }) =>
    payload === "fails" ? Promise.reject(new Error("Not now")) : payload === "hangs" && hang();
  const HANGS = { payload: "hangs", key: "ann" };

  it.for([
    ["a backlog", { parallel: 2 }, [HANGS, HANGS, HANGS]],
    ["a serial backlog", { parallel: 1 }, [{ ...HANGS, payload: "ends" }, HANGS, HANGS]],
    ["a parked message", { perKey: 1 }, [HANGS, HANGS]],
    ["a retry", { retryMs: 60_000 }, [HANGS, { payload: "fails" }]],
    ["a delayed message", {}, [HANGS, { ...HANGS, delayMs: HOUR_MS }]],
  ] as const)(
    "notices the loss of %s after being killed",
    async ([, settings, messages], { expect }) => {
      const consumed = createConsumedTopic({ ...settings, handle });
      await consumed.topic.sendAll([...messages]);
      await until(async () => (await readState(consumed))?.awaited);
      await loseTopic(consumed);
      await restartAndWake(consumed);
      await until(async () => (await countChecks(consumed)) >= 0);
      expect(losses).toHaveLength(1);
    },
  );

  it.for([{}, { parallel: 1 }, { ordered: true }])(
    "stores nothing for a plain delivery: %j",
    async (settings, { expect }) => {
      const consumed = createConsumedTopic({ ...settings, handle });
      await consumed.topic.send("hangs");
      await until(() => consumed.seen.length > 0);
      await runDurableObjectAlarm(consumed.object());
      await consumed.stats();
      expect(await readState(consumed)).toMatchObject({ awaited: null });
    },
  );
});
