/**
 * @module
 * Decodes compressed request bodies (RFC 9110 section 8.4). The runtime passes them through undecoded.
 */
import { sleep } from "../../../shared/kernel/time.ts";

type Format = "gzip" | "deflate";

const FORMATS: Readonly<Record<string, Format>> = {
  gzip: "gzip",
  "x-gzip": "gzip",
  deflate: "deflate",
};

export const ACCEPT_ENCODING = "gzip, deflate, identity";

/** The size of a full chunk from the decompressor. A shorter chunk means that no more output is ready. */
const OUTPUT_CHUNK_BYTES = 4096;
/**
 * How many compressed bytes are decoded at a time. They can expand a thousandfold. This is less than `OUTPUT_CHUNK_BYTES`, so
 * that incompressible data also ends in a short chunk, and the reader does not wait for more.
 */
const INPUT_SLICE_BYTES = 4000;

/** Thrown while reading a body that is truncated or does not match its `Content-Encoding`. */
export class BrokenEncoding extends Error {
  override readonly name = "BrokenEncoding";
}

/** Returns the request with its body decoded and without `Content-Length`, or null if the encoding is not supported. */
export function decodedRequest(request: Request): Request | null {
  const header = request.headers.get("Content-Encoding");
  if (header === null) return request;
  const encodings = header
    .toLowerCase()
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "" && name !== "identity");
  const [encoding] = encodings;
  if (encoding === undefined) return request;
  const format = Object.hasOwn(FORMATS, encoding) ? FORMATS[encoding] : undefined;
  if (format === undefined || encodings.length > 1) return null;
  if (request.body === null) return request;
  const body = decompressLazily(request.body, format);
  return new Request(request.url, { method: request.method, body, duplex: "half" } as RequestInit);
}

/**
 * Decodes the next slice only after all earlier output has been read. Otherwise workerd would decode the whole body
 * ahead of the reader, and a small body can expand to gigabytes.
 */
function decompressLazily(
  body: ReadableStream<Uint8Array>,
  format: Format,
): ReadableStream<Uint8Array> {
  const { writable, readable } = new DecompressionStream(format);
  const [writer, reader, source] = [writable.getWriter(), readable.getReader(), body.getReader()];
  const slices = slicesFrom(source);
  let pendingRead: ReturnType<typeof reader.read> | null = null;
  let isOutputDrained = true;
  let isInputEnded = false;
  /** Errors here surface as a rejection of `pendingRead`. */
  const decodeNext = async () => {
    try {
      const { value, done } = await slices.next();
      isInputEnded = done === true;
      await (value === undefined ? writer.close() : writer.write(value));
    } catch (error) {
      await writer.abort(error).catch(() => undefined);
    }
  };
  const next = async () => {
    for (;;) {
      pendingRead ??= reader.read();
      if (isOutputDrained && !isInputEnded) await Promise.race([pendingRead, decodeNext()]);
      const read = await (isInputEnded ? pendingRead : Promise.race([pendingRead, sleep(0)]));
      isOutputDrained = read === undefined || (read.value?.length ?? 0) < OUTPUT_CHUNK_BYTES;
      if (read === undefined) continue;
      pendingRead = null;
      return read;
    }
  };
  return new ReadableStream(
    {
      async pull(controller) {
        const read = await next().catch(() => null);
        if (read === null) controller.error(new BrokenEncoding());
        else if (read.done) controller.close();
        else controller.enqueue(read.value);
      },
      async cancel(reason) {
        await Promise.all([source.cancel(reason), reader.cancel(reason)]);
      },
    },
    { highWaterMark: 0 },
  );
}

async function* slicesFrom(source: ReadableStreamDefaultReader<Uint8Array>) {
  for (;;) {
    const { value, done } = await source.read();
    if (done) return;
    for (let offset = 0; offset < value.length; offset += INPUT_SLICE_BYTES) {
      yield value.subarray(offset, offset + INPUT_SLICE_BYTES);
    }
  }
}
