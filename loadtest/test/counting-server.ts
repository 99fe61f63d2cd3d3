/**
 * @module
 * A target for tests. It listens on an address that the tests own, and counts the requests that it receives.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

export interface CountingServer {
  readonly port: number;
  readonly url: string;
  requests(): number;
  close(): void;
}

export async function startCountingServer(): Promise<CountingServer> {
  let requests = 0;
  const server = createServer((_, reply) => {
    requests += 1;
    reply.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    port,
    url: `http://127.0.0.1:${port}`,
    requests: () => requests,
    close: () => void server.close(),
  };
}
