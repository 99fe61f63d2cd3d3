import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, onTestFinished } from "vitest";
import type { After } from "../../../shared/kernel/time.ts";
import { post } from "./webhook.ts";

describe("a webhook that does not answer", () => {
  it("has failed when its time is over", async ({ expect }) => {
    let endTime = () => {};
    const after: After = (_, work) => {
      endTime = work;
      return { cancel() {} };
    };
    const server = createServer(() => endTime());
    onTestFinished(() => server.close().closeAllConnections());
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const hook = { tenant: "t", topic: "o", group: "g", url, secret: "whsec_AAAA" };
    const { signal } = new AbortController();
    await expect(
      post(hook, { id: "1", payload: "1" }, { nowMs: 0, after, signal }),
    ).rejects.toThrow("has not answered");
  });
});
