import { it } from "vitest";
import { explainReadOnly } from "./replication.ts";

it("a replica counts as read-only, unless it is a region of an Upstash database", ({ expect }) => {
  const replica = "# Replication\r\nrole:slave\r\nmaster_link_status:up\r\n";
  expect(explainReadOnly(replica)).toContain("is a replica");
  expect(explainReadOnly(`# Server\r\nupstash_version:1.19.8\r\n${replica}`)).toBeUndefined();
});
