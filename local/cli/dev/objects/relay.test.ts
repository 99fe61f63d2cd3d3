import { it, onTestFinished, vi } from "vitest";
import { declaredGroups, declaredPartitions } from "../../../../shared/config/consumer-groups.ts";
import { withRelay } from "./relay.ts";
import { hashSecret, RELAY_VARIABLE, SECRET_HEADER } from "./wire.ts";

it("a dev server learns the groups and partitions that the Worker declares", async ({ expect }) => {
  const forget = () => {
    declaredGroups.clear();
    declaredPartitions.clear();
    vi.unstubAllEnvs();
  };
  onTestFinished(forget);
  declaredGroups.set("ledger", ["books"]).set("orders", ["mails"]);
  declaredPartitions.set("ledger", 1);
  const worker = withRelay({ fetch: () => Response.error() }, await hashSecret("secret"));
  const request = new Request("http://x", { headers: { [SECRET_HEADER]: "secret" } });
  const groups: unknown = await (await worker.fetch(request, {}, {})).json();
  forget();

  vi.stubEnv(RELAY_VARIABLE, JSON.stringify({ groups }));
  await import("./preload.ts");
  expect(Object.fromEntries(declaredGroups)).toEqual({ ledger: ["books"], orders: ["mails"] });
  expect(Object.fromEntries(declaredPartitions)).toEqual({ ledger: 1, orders: undefined });
});
