import { Readable } from "node:stream";
import { runInNewContext } from "node:vm";
import { types } from "@neondatabase/serverless";
import { describe, it } from "vitest";
import { jsonValue } from "./opaque-values.ts";

class Empty {}

class Price {
  readonly #cents = 1_250;
  get cents() {
    return this.#cents;
  }
}

class Page {
  data = [{ id: "mug" }];
  async *[Symbol.asyncIterator]() {
    yield* this.data;
  }
}

class Attachment {
  name = "mug.png";
  arrayBuffer = async () => new ArrayBuffer(1);
}

class EventStream extends Page {
  tee = () => [this, this];
}

describe("a value for JSON", () => {
  it.for<[kind: string, value: unknown]>([
    ["Map", new Map([["a", 1]])],
    ["Set", new Set()],
    ["Price", new Price()],
    ["Discount", new (class Discount extends Price {})()],
    ["Uint8Array", Uint8Array.of(1)],
    ["Float32Array", Float32Array.of(1)],
    ["Buffer", Buffer.from("a")],
    ["Error", new Error("a")],
    ["ArrayBuffer", new ArrayBuffer(1)],
    ["ReadableStream", new ReadableStream()],
    ["Readable", Readable.from([])],
    ["Response", new Response("a")],
    ["Blob", new Blob(["a"])],
    ["Headers", new Headers({ a: "1" })],
    ["Promise", Promise.resolve(1)],
    ["Promise", Object.assign(Promise.resolve(1), { url: "/", [Symbol.asyncIterator]: null })],
    ["EventStream", new EventStream()],
    ["AsyncGenerator", new Page()[Symbol.asyncIterator]()],
    ["Response", Object.assign(new Response("a"), { id: 1 })],
  ])("cannot be a %s", ([kind, value], { expect }) => {
    expect(() => jsonValue("value", value)).toThrow(`cannot hold this ${kind}.`);
    expect(() => jsonValue("value", { lines: [{}, { part: value }] })).toThrow(
      `cannot hold this ${kind} at lines[1].part.`,
    );
  });

  it("can be anything that JSON preserves", ({ expect }) => {
    const custom = Object.assign(new Map(), { toJSON: () => [] });
    const foreign: unknown = runInNewContext("({ empty: {}, list: [{}] })");
    const bare: unknown = Object.create(Object.create(null));
    const omitted = { field: undefined, method() {}, hidden: { toJSON() {} } };
    for (const value of [
      null,
      1,
      {},
      [],
      new Date(0),
      new Empty(),
      Object(1),
      custom,
      foreign,
      bare,
      omitted,
    ]) {
      expect(JSON.stringify(jsonValue("value", value))).toBe(JSON.stringify(value));
    }
  });

  it("can be an API client's page or file, which has fields of its own", ({ expect }) => {
    expect(JSON.stringify(jsonValue("value", new Page()))).toBe('{"data":[{"id":"mug"}]}');
    expect(JSON.stringify(jsonValue("value", new Attachment()))).toBe('{"name":"mug.png"}');
  });

  it("can be a Postgres result, with its parsers and an interval of zero", ({ expect }) => {
    const intervalOid = 1_186;
    const parse = types.getTypeParser(intervalOid);
    const result = { rows: [{ overdue: parse("00:00:00") }], _parsers: [parse] };
    expect(JSON.stringify(jsonValue("value", result))).toBe(
      '{"rows":[{"overdue":{}}],"_parsers":[null]}',
    );
  });

  it.for<[what: string, value: unknown]>([
    ["undefined.", undefined],
    ["a function.", () => 1],
    ["a function at [0].", [() => 1]],
    ["a symbol.", Symbol()],
    ["undefined.", { toJSON() {} }],
    ["NaN.", Number.NaN],
    ["-Infinity at a.b.", { a: { b: Number.NEGATIVE_INFINITY } }],
    ["an invalid Date at [0].", [new Date("31.12.2026")]],
    ["undefined at list[1].", { list: [1, undefined] }],
    ["this Set at own.tags.", { own: { toJSON: () => ({ tags: new Set() }) } }],
  ])("cannot hold %s", ([what, value], { expect }) => {
    expect(() => jsonValue("value", value)).toThrow(
      `value must be JSON, which cannot hold ${what}`,
    );
  });

  it("is not changed by the conversion of its parts", ({ expect }) => {
    const at = new Date(0);
    const value = { list: [1, { at }] };
    expect(jsonValue("value", value)).toEqual({ list: [1, { at: at.toJSON() }] });
    expect(value).toEqual({ list: [1, { at }] });
  });

  it("can be nested deeply, but not in a circle", ({ expect }) => {
    const deep: unknown = JSON.parse("[".repeat(2_000) + "]".repeat(2_000));
    expect(jsonValue("value", deep)).toBe(deep);
    const circle: Record<string, unknown> = {};
    Object.assign(circle, { left: circle, right: circle });
    expect(() => jsonValue("value", circle)).toThrow("circular");
  });
});
