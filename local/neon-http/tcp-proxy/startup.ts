/**
 * @module
 * The startup messages of a Postgres connection, and the replies to them ("Frontend/Backend Protocol" in the PostgreSQL
 * documentation).
 */

/** Postgres' own limit (MAX_STARTUP_PACKET_LENGTH), also applied here to the password message. */
export const STARTUP_MAX_BYTES = 10_000;

const CANCEL_REQUEST = 80_877_102;
const SSL_REQUEST = 80_877_103;
const GSS_REQUEST = 80_877_104;
const MAJOR_VERSION = 3;

export type Startup =
  /** A request for TLS or GSSAPI. The client sends another startup packet after the reply. */
  | { readonly kind: "encryption" }
  /** A request to cancel the query of another connection. */
  | { readonly kind: "cancel" }
  | { readonly kind: "session"; readonly user: string }
  | { readonly kind: "unreadable" };

/** @param packet the startup packet without its four-byte length prefix */
export function readStartup(packet: Buffer): Startup {
  if (packet.length < 4) return { kind: "unreadable" };
  const code = packet.readUInt32BE(0);
  if (code === SSL_REQUEST || code === GSS_REQUEST) return { kind: "encryption" };
  if (code === CANCEL_REQUEST) return { kind: "cancel" };
  if (code >>> 16 !== MAJOR_VERSION) return { kind: "unreadable" };
  const texts = packet.toString("utf8", 4).split("\0");
  const at = texts.findIndex((text, index) => index % 2 === 0 && text === "user");
  return { kind: "session", user: texts[at + 1] ?? "" };
}

export const NO_ENCRYPTION = Buffer.from("N");

/**
 * AuthenticationCleartextPassword, the only method for which the Neon driver sends its password without waiting for the
 * request.
 */
export const PASSWORD_REQUEST = Buffer.from([0x52, 0, 0, 0, 8, 0, 0, 0, 3]);

export const PASSWORD_MESSAGE = "p".charCodeAt(0);

/** Encodes a fatal ErrorResponse, which ends the connection. `code` is a SQLSTATE. */
export function fatalError(code: string, message: string): Buffer {
  const fields = ["SFATAL", "VFATAL", `C${code}`, `M${message}`, "", ""].join("\0");
  const body = Buffer.from(fields, "utf8");
  const head = Buffer.alloc(5);
  head.write("E");
  head.writeUInt32BE(body.length + 4, 1);
  return Buffer.concat([head, body]);
}
