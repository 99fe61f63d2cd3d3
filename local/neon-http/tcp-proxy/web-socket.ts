/**
 * @module
 * The Postgres wire protocol over a WebSocket, as used by `Pool` and `Client` of `@neondatabase/serverless`.
 */
import type { Server as HttpServer, IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { createWebSocketStream, WebSocketServer } from "ws";

/** The WebSocket path of Neon's proxy. */
const PATH = "/v2";
/** Maximum size of a WebSocket message. The driver sends each query as a single message. */
const MESSAGE_MAX_BYTES = 100 * 1024 * 1024;

const NOT_FOUND = "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";

/**
 * Accepts the WebSockets of `@neondatabase/serverless`, and passes each to `onPostgres` as a plain byte stream, like a
 * TCP connection.
 */
export function acceptWebSockets(http: HttpServer, onPostgres: (client: Duplex) => void): void {
  const sockets = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_MAX_BYTES });
  http.on("upgrade", (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    if (request.url?.split("?")[0] !== PATH) {
      socket.end(NOT_FOUND);
      return;
    }
    sockets.handleUpgrade(request, socket, head, (client) => {
      onPostgres(createWebSocketStream(client));
    });
  });
}
