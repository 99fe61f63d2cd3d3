import { describe, it, vi } from "vitest";
import { depsFor } from "../../runtime/deps.ts";
import { stalledBody } from "../test/stalled-body.ts";
import { RequestMemory } from "./memory-limit.ts";
import { Upload } from "./upload.ts";

const BYTES_MAX = 100_000;

function receive(body: string | ReadableStream<Uint8Array>, announcedBytes?: number) {
  const deps = depsFor({}, { deadlineMs: 10_000, waitUntil: () => {} });
  const memory = new RequestMemory(deps, "main");
  const take = vi.spyOn(memory, "take");
  const headers = announcedBytes === undefined ? {} : { "Content-Length": `${announcedBytes}` };
  const init = { method: "POST", body, headers, duplex: "half" } as const;
  const received = new Upload(new Request("http://h/", init), BYTES_MAX, memory)
    .receive(deps, {})
    .then((bytes) => (typeof bytes === "string" ? bytes : new TextDecoder().decode(bytes.buffer)))
    .finally(() => memory.release());
  return { received, reservations: () => take.mock.calls.flat() };
}

describe("an upload", () => {
  it("is measured itself, whatever length is announced", async ({ expect }) => {
    const longest = "x".repeat(BYTES_MAX);
    for (const announced of [undefined, 1, BYTES_MAX, BYTES_MAX + 1]) {
      expect(await receive("short", announced).received).toBe("short");
      expect(await receive(longest, announced).received).toBe(longest);
      expect(await receive(`${longest}x`, announced).received).toBe("too_large");
    }
  });

  it("reserves memory only for the bytes that have arrived", async ({ expect }) => {
    const text = "abcde".repeat(BYTES_MAX / 5);
    const body = stalledBody(text, 1);
    const { received, reservations } = receive(body.stream, BYTES_MAX);
    await body.isRead;
    expect(reservations()).toEqual([4]);
    body.finish();
    expect(await received).toBe(text);
    expect(reservations()).toEqual([4, 4 * BYTES_MAX]);
  });

  it("is cancelled if it never ends", async ({ expect }) => {
    const mebibyte = new Uint8Array(1024 * 1024);
    let [sent, isCancelled] = [0, false];
    const body = new ReadableStream<Uint8Array>({
      pull(controller) {
        sent += 1;
        if (sent > 100) controller.close();
        else controller.enqueue(mebibyte);
      },
      cancel() {
        isCancelled = true;
      },
    });
    const { received, reservations } = receive(body);
    expect([await received, reservations(), isCancelled]).toEqual(["too_large", [], true]);
  });
});
