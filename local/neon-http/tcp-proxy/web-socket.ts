/**
 * @module
 * Postgres' protocol over a WebSocket, as `Pool` and `Client` of `@neondatabase/serverless` speak it.
 */
import type { Server as HttpServer, IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { createWebSocketStream, WebSocketServer } from "ws";

/** Where Neon's proxy has it. */
const PATH = "/v2";
/** Of one message: the driver sends a query in one. */
const MESSAGE_MAX_BYTES = 100 * 1024 * 1024;

const NOT_FOUND = "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";

/** `onPostgres` gets the bytes of each WebSocket as if they came over TCP. */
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
