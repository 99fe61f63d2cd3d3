import { expect, it } from "vitest";
import { unknownNames } from "./unknown-settings.ts";

it("names each webhook header that is not sent, without its value, and does not stop the deploy", () => {
  const headers = { Authorization: "Bearer hush\n", "X-Key: hush": "", Host: "hush", "X-Ok": "a" };
  const found = unknownNames({
    env: null,
    secrets: [],
    known: { WEBHOOKS_2: { value: JSON.stringify([{}, { headers }]), source: "secrets file" } },
    bindings: { topLevel: [], own: [] },
  });
  expect(found.map(({ what }) => what.replace(/ is not sent: .*/, ""))).toEqual([
    "In WEBHOOKS_2.1, headers.Authorization",
    "In WEBHOOKS_2.1, entry 2 of headers",
    "In WEBHOOKS_2.1, headers.Host",
  ]);
  expect(JSON.stringify(found)).not.toContain("hush");
  expect(found.some(({ isTypo }) => isTypo)).toBe(false);
});
