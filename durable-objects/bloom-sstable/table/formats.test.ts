import { describe, it } from "vitest";
import { type LogRow, logRow, readLogRow } from "../rows/wal-row.ts";
import { entriesOfBlock } from "./block.ts";
import { stripValidChecksum } from "./checksum.ts";
import { type EntryContent, type KeyedEntry, LOST, Lost } from "./entry.ts";
import { readIndex, TableWriter } from "./table.ts";

/** The bytes that commit 35b6d7b0 stored for `ENTRIES`, in hex. */
const EARLIER = {
  bytes:
    "02c0843dc2843d056170706c65c1843d010a746578742f706c61696e037265640470656172c2843d0017b0da66",
  keys: "02c0843dc2843d056170706c650470656172d3d02d14",
  table:
    "00056170706c65c1843d010a746578742f706c61696e03726564000470656172c2843d000000000001000000bd0c07e740004c01d1242001c5d0934d010c000000047065617230a1c242b8",
};
const PREVIOUS = 1_000_000;
const RED: EntryContent = { type: "text/plain", value: new Uint8Array(Buffer.from("red")) };
const BRIEF = { ...RED, untilMs: 1_700_000_000_000 };
const ENTRIES: readonly KeyedEntry[] = [
  { key: "apple", sequence: PREVIOUS + 1, content: RED },
  { key: "pear", sequence: PREVIOUS + 2, content: null },
];

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const fromHex = (text: string) => new Uint8Array(Buffer.from(text, "hex"));

function buildTable(entries: readonly KeyedEntry[]) {
  const writer = new TableWriter({ blockBytes: 100, tableBytes: 100 });
  for (const { key, ...entry } of entries) writer.add(key, entry);
  return writer.finish("id");
}

describe("entries that do not expire", () => {
  it("are encoded and decoded exactly as in earlier versions", ({ expect }) => {
    const { bytes, keys } = logRow(PREVIOUS, ENTRIES);
    const { meta, bytes: table } = buildTable(ENTRIES);
    expect({ bytes: hex(bytes), keys: hex(keys), table: hex(table) }).toEqual(EARLIER);
    expect(meta).not.toHaveProperty("expiry");
    const row: LogRow = {
      lastSequence: PREVIOUS + 2,
      bytes: fromHex(EARLIER.bytes),
      keys: fromHex(EARLIER.keys),
    };
    expect(readLogRow(row)?.entries).toEqual(ENTRIES);
    const index =
      stripValidChecksum(fromHex(EARLIER.table).slice(meta.indexAt)) ?? new Uint8Array();
    const blockBytes = readIndex(index, meta.indexAt)?.offset(1);
    const stored =
      stripValidChecksum(fromHex(EARLIER.table).slice(0, blockBytes)) ?? new Uint8Array();
    expect(entriesOfBlock(stored)).toEqual(ENTRIES);
  });
});

describe("an entry that expires", () => {
  it.for<[string, EntryContent]>([
    ["by itself", BRIEF],
    ["behind a lost one", new Lost({ sequence: 1, content: BRIEF })],
  ])("%s is stored in a format version that earlier releases reject", ([, content], { expect }) => {
    const entries = [{ key: "apple", sequence: PREVIOUS + 1, content }];
    const row = logRow(PREVIOUS, entries);
    const { meta, bytes } = buildTable([...entries, { key: "pear", sequence: 1, content: LOST }]);
    expect([row.bytes[0], row.keys[0], bytes[meta.indexAt]]).toEqual([3, 3, 4]);
    expect(readLogRow(row)?.entries).toEqual(entries);
  });
});
