import * as fc from "fast-check";
import { describe, it } from "vitest";
import { decodeReply, ReplySplitter } from "./resp.ts";

const replies: { readonly reply: fc.Arbitrary<string> } = fc.letrec((tie) => ({
  reply: fc.oneof(
    { maxDepth: 4, depthSize: "small" },
    fc.constantFrom(
      "+OK\r\n",
      "-ERR no\r\n",
      ":-12\r\n",
      "$-1\r\n",
      "*-1\r\n",
      "$0\r\n\r\n",
      "*0\r\n",
    ),
    fc
      .string({ unit: fc.constantFrom("a", "\r", "\n", "$", "*", "1", ":") })
      .map((text) => `$${text.length}\r\n${text}\r\n`),
    fc
      .array(tie("reply") as fc.Arbitrary<string>, { maxLength: 5 })
      .map((items) => `*${items.length}\r\n${items.join("")}`),
  ),
}));

const reply: fc.Arbitrary<string> = replies.reply;

describe("ReplySplitter", () => {
  it("returns each reply with the chunk that completes it, wherever the chunks end", async ({
    expect,
  }) => {
    const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });
    await fc.assert(
      fc.property(fc.array(reply, { maxLength: 5 }), sizes, (texts, sizes) => {
        const bytes = Buffer.from(texts.join(""));
        const ends = texts.map((_, last) => texts.slice(0, last + 1).join("").length);
        const splitter = new ReplySplitter();
        for (let [at, chunks] = [0, 0]; at < bytes.length; chunks += 1) {
          const [from, to] = [at, at + (sizes[chunks % sizes.length] ?? 1)];
          const completed = ends.flatMap((end, which) =>
            end > from && end <= to ? [texts[which]] : [],
          );
          expect(splitter.take(bytes.subarray(from, to)).map(String)).toEqual(completed);
          at = to;
        }
      }),
    );
  });

  it("rejects input that is not RESP2", ({ expect }) => {
    const bytes = Buffer.from("$abc\r\nabc\r\n");
    expect(() => new ReplySplitter().take(bytes)).toThrow(
      "The server's reply is not RESP2. Check that the address belongs to a Redis server.",
    );
  });
});

describe("decodeReply", () => {
  it("reads every kind of item, at any depth", ({ expect }) => {
    const items =
      "+OK\r\n-ERR \u00e4\r\n:-12\r\n*3\r\n$-1\r\n*-1\r\n*0\r\n$0\r\n\r\n$4\r\n\r\n\u00e4\r\n";
    expect(decodeReply(Buffer.from(`*6\r\n${items}`))).toEqual([
      Buffer.from("OK"),
      { message: "ERR \u00e4" },
      "-12",
      [null, null, []],
      Buffer.from(""),
      Buffer.from("\r\n\u00e4"),
    ]);
  });
});
