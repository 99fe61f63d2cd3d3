/** @module Passes on what Postgres sends to a client, with the explanations that errors also get over HTTP. */
import { Transform } from "node:stream";
import { explained } from "../postgres/error.ts";

/** A letter, and a length that counts itself. */
const HEAD_BYTES = 5;
const ERROR_RESPONSE = "E".charCodeAt(0);
/** Longer errors pass as they are. */
const ERROR_MAX_BYTES = 4_096;

export function explainedErrors(): Transform {
  /** The beginning of a head or of an error. */
  let held: Buffer = Buffer.alloc(0);
  /** How much of the message before belongs to the next chunk. */
  let restBytes = 0;
  return new Transform({
    transform(chunk: Buffer, _, done) {
      const bytes = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
      let [sent, next] = [0, restBytes];
      while (next + HEAD_BYTES <= bytes.length) {
        const end = next + 1 + bytes.readUInt32BE(next + 1);
        if (bytes[next] === ERROR_RESPONSE && end - next <= ERROR_MAX_BYTES) {
          if (end > bytes.length) break;
          this.push(
            Buffer.concat([bytes.subarray(sent, next), withText(bytes.subarray(next, end))]),
          );
          sent = end;
        }
        next = end;
      }
      held = bytes.subarray(next);
      restBytes = Math.max(0, next - bytes.length);
      done(null, bytes.subarray(sent, next));
    },
  });
}

/** Each field is a letter and a text that ends with a zero. As latin1, every byte stays what it is. */
function withText(error: Buffer): Buffer {
  const fields = error.toString("latin1", HEAD_BYTES).split("\0");
  const texts = fields.map((field) => (field[0] === "M" ? `M${explained(field.slice(1))}` : field));
  const written = Buffer.from(`E\0\0\0\0${texts.join("\0")}`, "latin1");
  written.writeUInt32BE(written.length - 1, 1);
  return written;
}
