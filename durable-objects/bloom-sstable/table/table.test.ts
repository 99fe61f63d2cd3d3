import { describe, it } from "vitest";
import { bloomFilter, FALSE_POSITIVE_RATE, mayContain } from "./bloom-filter.ts";
import { byteKey, endOfPrefix, textOfKey } from "./byte-key.ts";
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";
import { crc32c } from "./checksum.ts";
import { LOST } from "./entry.ts";
import { TableWriter } from "./table.ts";

const PROBES = 1_000_000;

describe("a bloom filter", () => {
  it(`has at most 1.1 times the theoretical false positive rate over ${PROBES} absent keys`, ({
    expect,
  }) => {
    const keys = Array.from({ length: 20_000 }, (_, at) => `key-${at}`);
    const filter = bloomFilter(keys);
    expect(keys.every((key) => mayContain(filter, key))).toBe(true);
    let wrong = 0;
    for (let at = 0; at < PROBES; at += 1) if (mayContain(filter, `absent-${at}`)) wrong += 1;
    expect(wrong / PROBES).toBeLessThanOrEqual(1.1 * FALSE_POSITIVE_RATE);
  });
});

describe("bytes", () => {
  it("are read as they were written", ({ expect }) => {
    const numbers = [0, 1, 127, 128, 16_383, 16_384, 2 ** 31, 2 ** 32 + 5, Number.MAX_SAFE_INTEGER];
    const writer = new ByteWriter(1);
    for (const number of numbers) writer.varint(number);
    writer.uint32(0xfedcba98);
    writer.text("\ufeff語 and more");
    const reader = new ByteReader(writer.view());
    expect(numbers.map(() => reader.varint())).toEqual(numbers);
    expect(reader.uint32()).toBe(0xfedcba98);
    expect(reader.text()).toBe("\ufeff語 and more");
    expect(reader.isAtEnd).toBe(true);
  });

  it("match the example checksum in RFC 3720", ({ expect }) => {
    expect(crc32c(new Uint8Array(32))).toBe(0x8a9136aa);
    expect(crc32c(new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43);
    expect(crc32c(Uint8Array.from({ length: 32 }, (_, at) => at))).toBe(0x46dd794e);
  });

  it("have the standard check value, also at an odd offset and length", ({ expect }) => {
    expect(crc32c(new TextEncoder().encode("0123456789").subarray(1))).toBe(0xe3069283);
  });

  it("distinguish consecutive strings of the same length", ({ expect }) => {
    const texts = ["text/html", "text/html", "text/hcal", "", "text/html"];
    const writer = new ByteWriter();
    for (const text of texts) writer.text(text);
    const reader = new ByteReader(writer.view());
    expect(texts.map(() => reader.text())).toEqual(texts);
  });
});

describe("a table", () => {
  it("with lost entries has version 3, which earlier Workers reject", ({ expect }) => {
    const versionWith = (content: typeof LOST | null) => {
      const writer = new TableWriter({ blockBytes: 100, tableBytes: 100 });
      writer.add("a", { sequence: 1, content });
      const { meta, bytes } = writer.finish("id");
      return bytes[meta.indexAt];
    };
    expect([versionWith(null), versionWith(LOST)]).toEqual([1, 3]);
  });
});

describe("a key as a byte string", () => {
  it("is sorted by its bytes, and can be decoded", ({ expect }) => {
    const texts = ["", "a", "a\0", "ab", "z", "é", "語", "\ufeff", "\ufeffa", "\uffff", "😀"];
    expect(texts.map(byteKey).map(textOfKey)).toEqual(texts);
    expect(texts.map(byteKey).toSorted((a, b) => (a < b ? -1 : 1))).toEqual(texts.map(byteKey));
  });

  it("has an upper bound for all keys with that prefix, if one exists", ({ expect }) => {
    expect(endOfPrefix("ab")).toBe("ac");
    expect(endOfPrefix("a\xff")).toBe("b");
    expect(endOfPrefix("\xff\xff")).toBeNull();
    expect(endOfPrefix("")).toBeNull();
  });
});
