import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { describe, it } from "vitest";
import { LIMITS } from "../../../shared/limits.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { checkFile } from "./import-file.ts";
import type { PatternAdapter } from "./pattern-adapter.ts";
import { type CsvFlags, createCsvReader } from "./patterns/board-csv.ts";
import { createItemsAdapter } from "./patterns/items.ts";
import { parseRecord, serializeRecord } from "./patterns/key-record.ts";
import { LINE_CHARACTERS_MAX, readLines } from "./read-lines.ts";
import { connect } from "./target-client.ts";

const folder = useTempDir();

function saved(content: string | Uint8Array): string {
  const file = join(folder, crypto.randomUUID());
  writeFileSync(file, content);
  return file;
}

it("a file that is not JSON Lines is rejected with the name of its format", async ({ expect }) => {
  const record = { key: "a", value: "1" };
  const line = `${JSON.stringify(record)}\n`;
  const files: readonly (readonly [string | Uint8Array, string])[] = [
    ["key,value\na,1\n", "is CSV"],
    ['"key";"value"\n', "is CSV"],
    [JSON.stringify([record], null, 2), "is a JSON array"],
    [JSON.stringify([record]), "is a JSON array"],
    [`\n${JSON.stringify(record, null, 2)}`, "is pretty-printed JSON"],
    [Buffer.from(`${line}{"key":"Zoë"}\n`, "latin1"), "is not UTF-8 text"],
    [Buffer.from(`${line}é`).subarray(0, -1), "is not UTF-8 text"],
    [Buffer.from(line, "utf16le"), "is not UTF-8 text"],
    [gzipSync(line), "is not UTF-8 text"],
  ];
  const adapter = { parse: parseRecord } as unknown as PatternAdapter<unknown>;
  for (const [content, named] of files) {
    await expect(checkFile(saved(content), adapter, null)).rejects.toThrow(named);
  }
});

describe("the lines of a file", () => {
  const linesOf = (content: string | Uint8Array) =>
    Readable.from(readLines(saved(content))).toArray();

  it("end at LF, CRLF and CR, but not at U+2028", async ({ expect }) => {
    expect(await linesOf("a\u2028b\r\nc\rd\n\ne")).toEqual(["a\u2028b", "c", "d", "", "e"]);
  });

  it("are the same wherever a chunk ends", async ({ expect }) => {
    // The length of a line is odd, so each of its bytes is the last of some chunk of 64 KiB.
    const lines = await linesOf("😀a\r\n".repeat(70_000));
    expect([lines.length, new Set(lines)]).toEqual([70_000, new Set(["😀a"])]);
  });

  it("have a maximum length, which the largest record fits", async ({ expect }) => {
    const value = new Uint8Array(LIMITS.valueBytes);
    const key = "\0".repeat(LIMITS.keyBytes);
    const largest = serializeRecord({ key, value, contentType: "a/b", expiresAtMs: null });
    expect(await linesOf(largest)).toHaveLength(1);
    await expect(linesOf(`a\n\n${"x".repeat(LINE_CHARACTERS_MAX + 1)}\n`)).rejects.toThrow(
      "line 3: the line has more than 4,000,000 characters",
    );
  });

  it("may be longer in a backup of items, which SQL can make", async ({ expect }) => {
    const file = saved(JSON.stringify({ id: "big", value: "x".repeat(LINE_CHARACTERS_MAX) }));
    const signal = new AbortController().signal;
    const client = connect({
      url: "http://127.0.0.1",
      key: "k",
      hasResponded: true,
      log() {},
      signal,
    })();
    const check = (isBackup: boolean) =>
      checkFile(file, createItemsAdapter(client, { prefix: "", isBackup }), null);
    await expect(check(true)).resolves.toBeNull();
    await expect(check(false)).rejects.toThrow("line 1: the line has more than");
  });
});

describe("a board as CSV", () => {
  /** `<line> <member> <score>` */
  async function rowsOf(
    content: string | Uint8Array,
    log = (_: string) => {},
    flags: CsvFlags = {},
  ): Promise<string[]> {
    const options = { ...flags, board: "arena", commandWith: JSON.stringify };
    const rows: string[] = [];
    let number = 0;
    for await (const line of createCsvReader(options, log)(saved(content))) {
      number += 1;
      if (line !== "") rows.push(`${number} ${JSON.parse(line).member} ${JSON.parse(line).score}`);
    }
    return rows;
  }

  it("is read as spreadsheets save it", async ({ expect }) => {
    const files = {
      'member,score\n007,5\n"Lee, ""Z""",-3': ["2 007 5", '3 Lee, "Z" -3'],
      "\ufeffsep=;\r\nScore;Rank; Member \r\n;;\r\n5,00;1;Zoë\r\n": ["4 Zoë 5"],
      'member\tscore\tnote\nann\t5\t"two\nlines"\nben\t6\t': ["2 ann 5", "4 ben 6"],
      "ｍｅｍｂｅｒ,score\n山田,４２００\n佐藤,－７": ["2 山田 4200", "3 佐藤 -7"],
      "علي,\u061c-٤٢٩\nرضا,۱۹۰\nराम,४२\nสมชาย,๙๐\nann,−𝟡𝟘": [
        "1 علي -429",
        "2 رضا 190",
        "3 राम 42",
        "4 สมชาย 90",
        "5 ann -90",
      ],
      '"Top 10\nmember|score\n 7" Club |\u00a05\u00a0\n "b|c" | 6': ['3 7" Club 5', "4 b|c 6"],
      "member,score,games\nann,5,120,\nben,6,7,": ["2 ann 5", "3 ben 6"],
      "member,score,note\nann,5,late,\nben,6": ["2 ann 5", "3 ben 6"],
      "member;score;games\nann;5;120;\nben;6;7": ["2 ann 5", "3 ben 6"],
      ",member,score,\n0,ann,5,\n1,ben,6,late": ["2 ann 5", "3 ben 6"],
      "member,score,games,\nann,5,120,\nben,6,7,": ["2 ann 5", "3 ben 6"],
      "ann,5\rben,6\r": ["1 ann 5", "2 ben 6"],
    };
    for (const [content, rows] of Object.entries(files))
      expect(await rowsOf(content)).toEqual(rows);
  });

  it("is imported with a warning if its last row may be a sum", async ({ expect }) => {
    const warningsFor = async (scores: readonly number[]) => {
      const output: string[] = [];
      const lines = scores.map((score, at) => `${at === scores.length - 1 ? "合計" : at},${score}`);
      const rows = await rowsOf(`member,score\n${lines.join("\n")}\n,\n`, (text) =>
        output.push(text),
      );
      expect(rows).toHaveLength(scores.length);
      return output;
    };
    const sums = [
      [4_200, 7, 4_207],
      [5, -5, 0],
      [100, 1, 2, 3],
      [1, 2, 3, 40, 50, 90, 93],
    ];
    for (const scores of sums) {
      expect(await warningsFor(scores)).toEqual([
        expect.stringContaining(`line ${scores.length + 1}: the last row may be a sum`),
      ]);
    }
    const others = [[0], [5, 5], [5, 5, 5], [30, 20, 10], [1, 2, 3, 9], [7, 0, 0, 0]];
    for (const scores of others) expect(await warningsFor(scores)).toEqual([]);
  });

  it("is rejected if a byte is not UTF-8", async ({ expect }) => {
    const rows = `member,score\n${"ann,1\n".repeat(20_000)}Zoë,5`;
    await expect(rowsOf(Buffer.from(rows, "latin1"))).rejects.toThrow("is not UTF-8 text");
  });

  it.for([
    ["Rank,Player,Rating,Born\n1,ann,2830,1990", ["2 ann 2830"]],
    [
      "rank,country,total_points\n1,Peru,1.1\n2,Chad,-.07\n3,Fiji,4",
      ["2 Peru 110", "3 Chad -7", "4 Fiji 400"],
    ],
    ["Liga, Mai\n\nVerein;Punkte\nUlm;1,005\nAue;0,5", ["4 Ulm 1005", "5 Aue 500"]],
    ["member,score\nann,1.200\nben,0.500", ["2 ann 12", "3 ben 5"]],
    ["ann,83.450", ["1 ann 83450"]],
  ] as const)("suggests the options that read %j exactly", async ([file, rows], { expect }) => {
    const [, suggested = ""] = String(await rowsOf(file).catch(String)).split("\n");
    expect(await rowsOf(file, undefined, JSON.parse(suggested))).toEqual(rows);
  });

  it.for([
    ["1.25", "10", /not 1.25 times 10.*multiply all scores by 100:/],
    ["1.200", "10", /If 1.200 has a thousands separator/],
    ["1,200\nben;0.125", "1000", /line 2: the score 1,200 has a thousands separator/],
    ["1500.30000000000004", "100", /Round them in the file/],
  ] as const)(
    "neither rounds nor guesses %j at scale %s",
    async ([score, scale, why], { expect }) => {
      const flags = { "member-column": "NAME", "score-column": "Elo", scale };
      await expect(rowsOf(`Name;elo\nann;${score}`, undefined, flags)).rejects.toThrow(why);
    },
  );

  it("is rejected if it is ambiguous", async ({ expect }) => {
    const files = {
      "member;score\nann;1.000": "line 2: score must be a whole number without separators",
      "member,score\nann,1,200": "line 2: the row has more than 2 cells",
      "member,score,note\nben,9,\nann,1,200,": "line 3: the row has more than 3 cells",
      "member,score,note\nann,12,5,\nben,9,": "line 2: the row has more than 3 cells",
      "member,score,note\nann,1,200,\nben,-12,000,": "line 2: the row has more than 3 cells",
      "member,score,\nann,7,15,\nben,0,41,": "line 2: the row has more than 3 cells",
      "member,score,\nann,7,\nben,0,41": "line 3: the row has a value in a column without a name",
      "member,score,,note\nann,7,15,late": "line 2: the row has a value in a column without a name",
      "member,score,note,\nann,7,15,late": "so its score may be 7,15",
      "member,score,note,\nann,7,15,,": "line 2: the row has more than 4 cells",
      "score;member;\n5;Lee; Z;": "which may be the rest of its member",
      'Top\nmember,score,note\n\nann,1,"a\nben,2,"b"': "line 4: a quoted cell has no closing quote",
      "member,score\nann,1\nben,2\nTotal,3": "line 4: Total is the sum",
      "member,score\nann,４，２００": "without separators or units, not ４，２００",
      "member,score\nann,四千": "written in digits, not 四千",
      "member,score\nann,10²": ", not 10²",
      "member,score\nann,4.2E+11": "is in scientific notation",
      "member,score\nann,": "line 2: score is missing",
      "member,score\n7.65612E+16,1": "line 2: the member 7.65612E+16 looks like a long number",
      'member,score\n"ann,1\nben,2': "line 2: a quoted cell has no closing quote",
      "name,points\nann,1": "needs a header with the columns member and score",
      "17,42": "needs a header",
      '{"board":"arena"}': "is JSON",
    };
    for (const [content, why] of Object.entries(files))
      await expect(rowsOf(content)).rejects.toThrow(why);
  });
});
