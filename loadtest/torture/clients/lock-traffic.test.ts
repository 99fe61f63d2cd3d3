import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { it } from "vitest";
import { LockClient } from "./lock-traffic.ts";

it("returns an error response even if its body is not JSON", async ({ expect }) => {
  const server = createServer((_, reply) => reply.writeHead(500).end("Internal Server Error"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new LockClient({ url, apiKey: "k", space: "s" }, () => 7);
  expect(await client.send(client.lock("a").release({ lease: "" }))).toEqual({
    status: 500,
    body: {},
    sentAt: 7,
  });
  await client.close();
  server.close();
});
