/**
 * @module
 * Receives a request's body. Its memory is reserved as the bytes arrive, and until the last one another request may
 * take it away (`memory-budget.ts`). So an upload that stalls holds nothing that others need.
 *
 * A rejected body is still read to its end, and discarded. A client that sends its whole body before it reads would
 * otherwise see a connection reset instead of the response.
 */
import { StoreTimer } from "../../../shared/kernel/store-calls/store-timer.ts";
import { after, raceTimeout } from "../../../shared/kernel/time.ts";
import type { Deps } from "../../runtime/deps.ts";
import { UPLOAD_MS_MIN } from "./body.ts";
import type { RequestMemory } from "./memory-limit.ts";

/** How much of a rejected body is discarded, and for how long after the response. */
const DRAIN_BYTES_MAX = 16 * 1024 * 1024;
const DRAIN_MS_MAX = 60_000;

/**
 * The size of one read, whose buffer is outside the memory budget. The runtime's default of 4 KiB is slow. A body of up
 * to this size is read in one call, which is faster still.
 */
const READ_BYTES = 32 * 1024;

/** With `servesLate`, a body may arrive this late, unless it is larger than a valid one needs to be. */
const GRACE_MS = 30_000;
const GRACE_BYTES_MAX = 64 * 1024;

/** `overloaded`: running requests hold the memory. `evicted`: the upload had to make room for another one. */
export type UploadFault = "too_large" | "overloaded" | "evicted" | "late";

export class Upload {
  /** Set if the body is still arriving when `receive` returns. Resolves when it has been drained. */
  draining: Promise<unknown> | undefined;
  readonly #request: Request;
  readonly #bytesMax: number;
  readonly #memory: RequestMemory;
  /** NaN if the request has no Content-Length. */
  readonly #announcedBytes: number;
  /** Chunks are copied here, because even a chunk of one byte would retain the whole buffer of its read. */
  #buffer = new Uint8Array();
  #sizeBytes = 0;
  #fault: UploadFault | null = null;

  /** @param bytesMax applies whatever Content-Length claims */
  constructor(request: Request, bytesMax: number, memory: RequestMemory) {
    this.#request = request;
    this.#bytesMax = bytesMax;
    this.#memory = memory;
    this.#announcedBytes = Number(request.headers.get("Content-Length") ?? Number.NaN);
  }

  /** Returns the body or the reason for its rejection, by the request's deadline or the end of its grace period. */
  async receive(
    { attempts: { deadline, clock } }: Pick<Deps, "attempts">,
    { servesLate = false }: { readonly servesLate?: boolean },
  ): Promise<Uint8Array<ArrayBuffer> | UploadFault> {
    if (this.#announcedBytes > DRAIN_BYTES_MAX) return "too_large";
    // A stall of the isolate gives a read more time. A write's expiry is fixed.
    const timer = new StoreTimer({ clock, after, deadlines: deadline.isRead ? [deadline] : [] });
    this.#memory.setEvictable(() => this.#reject("evicted"));
    const reading = this.#read();
    const isUnfinishedAfter = (ms: number) =>
      new Promise((resolve, reject) => {
        timer.start(ms, () => resolve(true));
        reading.then(() => resolve(false), reject);
      });
    try {
      let isLate = await isUnfinishedAfter(Math.max(deadline.remainingMs(), UPLOAD_MS_MIN));
      const isSmall = (this.#announcedBytes || this.#sizeBytes) <= GRACE_BYTES_MAX;
      if (isLate && isSmall && servesLate) {
        isLate = await isUnfinishedAfter(GRACE_MS);
      }
      if (isLate) {
        this.#reject("late");
        this.draining = raceTimeout(after, DRAIN_MS_MAX, reading).catch(() => undefined);
      }
    } finally {
      timer.cancel();
      this.#memory.setEvictable(undefined);
    }
    const [buffer, size] = [this.#buffer, this.#sizeBytes];
    return this.#fault ?? (size === buffer.length ? buffer : buffer.slice(0, size));
  }

  async #read(): Promise<void> {
    if (this.#announcedBytes <= READ_BYTES) {
      return this.#add(new Uint8Array(await this.#request.arrayBuffer()));
    }
    if (this.#request.body === null) return;
    const reader = chunkReader(this.#request.body);
    while (this.#sizeBytes <= DRAIN_BYTES_MAX) {
      const { value, done } = await reader.read();
      if (done) return;
      this.#add(value);
    }
    await reader.cancel();
  }

  #add(chunk: Uint8Array): void {
    const offset = this.#sizeBytes;
    const size = offset + chunk.length;
    this.#sizeBytes = size;
    if (size > this.#bytesMax) this.#reject("too_large");
    if (this.#fault === null && !this.#memory.hasRoomFor(size)) this.#reject("overloaded");
    if (this.#fault !== null) return;
    if (size > this.#buffer.length) {
      const expectedBytes = this.#announcedBytes >= size ? this.#announcedBytes : this.#bytesMax;
      const grown = new Uint8Array(Math.min(2 * size, expectedBytes));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    this.#buffer.set(chunk, offset);
  }

  /** May be called from another request, so it only drops the bytes. A body that is too large is not worth a retry. */
  #reject(fault: UploadFault): void {
    this.#fault = fault === "too_large" ? fault : (this.#fault ?? fault);
    this.#buffer = new Uint8Array();
  }
}

function chunkReader(
  body: ReadableStream<Uint8Array>,
): Pick<ReadableStreamDefaultReader<Uint8Array>, "read" | "cancel"> {
  try {
    const reader = body.getReader({ mode: "byob" });
    let buffer: ArrayBufferLike = new ArrayBuffer(READ_BYTES);
    const read = async () => {
      const result = await reader.read(new Uint8Array(buffer));
      // A read takes the buffer over, and returns it for the next one.
      if (!result.done) buffer = result.value.buffer;
      return result;
    };
    return { read, cancel: () => reader.cancel() };
  } catch {
    // Only a byte stream takes a buffer. A decompressed body, or one that the app has built, is none.
    return body.getReader();
  }
}
