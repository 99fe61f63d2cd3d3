import { describe, inject, it } from "vitest";
import { workerSpace } from "./worker-space.ts";

const LONG = { ttlMs: 300_000, waitMs: 10_000 };

// Without a socket in between, the Worker writes only as the test reads, so the test controls the order of events.
describe("a client that has waited for a lock", () => {
  it("loses the lock if it disconnects as the response starts", async ({ expect }) => {
    const { ask, acquire, release, waiting } = workerSpace(inject("apiKey"));
    const ann = await acquire("ann", LONG);
    const sent = ask("POST", "/locks/a/acquire", { owner: "gone", ...LONG });
    await waiting(1);
    await release(ann.body.lease);
    const reader = (await sent).body?.getReader();
    expect(new TextDecoder().decode((await reader?.read())?.value)).toBe(" ");
    await reader?.cancel();
    expect((await acquire("bob", LONG)).status).toBe(200);
  });
});
