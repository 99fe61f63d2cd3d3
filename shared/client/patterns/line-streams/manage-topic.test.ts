import { expect, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { createClient } from "../../index.ts";
import { manageTopic } from "./manage-topic.ts";

const search = (code: string, at: string, key?: string) => {
  const error = {
    code,
    status: 400,
    retryable: false,
    detail: "Rejected.",
    errors: [{ at, message: "" }],
  };
  const timing = { clock: () => 0, deadlineMs: 1_000 };
  return manageTopic(timing, async () => ({ error }), { topic: "t" }).delayed(key ? { key } : {});
};

it.for([
  ["bad_query", "query", "ann", true],
  ["bad_query", "query", undefined, false],
  ["bad_query", "query.limit", "ann", false],
] as const)(
  "%s at %j with the key %s names the required version: %s",
  async ([code, at, key, isNamed]) => {
    const detail = isNamed ? expect.stringContaining("0.13.0") : "Rejected.";
    await expect(search(code, at, key)).rejects.toMatchObject({ code, detail });
  },
);

it("a filter that is undefined selects everything, which is logged once", async () => {
  const warn = spyOnLog("warn");
  const fetch = async () => Response.json({ messages: [], cursor: null });
  const topic = createClient({ url: "http://kv.test", fetch }).topic("t");
  const group = topic.group("g");
  const lists = [topic.delayed, topic.retained, group.waiting, group.inFlight];
  for (const list of lists) await Promise.all([list(), list({ limit: 1 }), list({ key: "ann" })]);
  await group.redrive();
  expect(warn).not.toHaveBeenCalled();
  for (const list of lists) await list({ key: undefined });
  await group.redrive({ ids: undefined });
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("key: undefined")],
    [expect.stringContaining("ids: undefined")],
  ]);
});
