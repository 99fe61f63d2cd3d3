import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../testing/temp-dir.ts";
import { readTextFile } from "./text-file.ts";

function read(bytes: Uint8Array): string {
  const file = join(createTempDir(), "f");
  writeFileSync(file, bytes);
  return readTextFile(file);
}

const TEXT = 'NAME="é😀"\n';

describe("a text file", () => {
  it.for([
    ["UTF-8", Buffer.from(TEXT)],
    ["UTF-8 with a byte-order mark", Buffer.from(`\uFEFF${TEXT}`)],
    ["UTF-16, little-endian", Buffer.from(`\uFEFF${TEXT}`, "utf16le")],
    ["UTF-16, big-endian", Buffer.from(`\uFEFF${TEXT}`, "utf16le").swap16()],
  ] as const)("is read without its byte-order mark: %s", ([, bytes], { expect }) => {
    expect(read(bytes)).toBe(TEXT);
  });

  it("is rejected with a clear message if it is missing or not text", ({ expect }) => {
    const others = [
      Buffer.from("a\néb", "latin1"),
      Buffer.from("é").subarray(0, 1),
      Buffer.from("ab", "utf16le"),
      Buffer.from("\uFEFF\uD800a", "utf16le"),
      Buffer.from("fffe00007b000000", "hex"),
    ];
    for (const bytes of others)
      expect(() => read(bytes)).toThrow("f is not UTF-8 text, or has NUL bytes. Save it");
    expect(() => readTextFile("/no/such")).toThrow(
      "The file /no/such does not exist. Check the path.",
    );
    expect(() => readTextFile("/")).toThrow("/ is a folder. Pass the path of a file.");
  });
});
