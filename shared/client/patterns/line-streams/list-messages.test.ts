import { expect, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { createClient } from "../../index.ts";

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
