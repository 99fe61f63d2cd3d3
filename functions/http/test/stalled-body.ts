/** A request body that stalls after `sentBytes`, by default before its last byte. */
export function stalledBody(text: string, sentBytes = text.length - 1) {
  const bytes = new TextEncoder().encode(text);
  let controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  let onRead = () => {};
  const isRead = new Promise<void>((resolve) => {
    onRead = resolve;
  });
  const pull = (one: ReadableStreamDefaultController<Uint8Array>) => {
    if (controller !== undefined) return onRead();
    controller = one;
    one.enqueue(bytes.subarray(0, sentBytes));
  };
  return {
    stream: new ReadableStream<Uint8Array>({ pull }, { highWaterMark: 0 }),
    /** Resolves when the service has taken what was sent, and waits for more. */
    isRead,
    finish() {
      controller?.enqueue(bytes.subarray(sentBytes));
      controller?.close();
    },
    breakOff: () => controller?.error(new Error("the client is gone")),
  };
}
