import { Readable } from "node:stream";
import { describe, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { jsonValue, toJson } from "./opaque-values.ts";

class Empty {}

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
  });

  it("can be anything that JSON preserves", ({ expect }) => {
    const custom = Object.assign(new Map(), { toJSON: () => [] });
    for (const value of [null, 1, {}, [], new Date(0), new Empty(), Object(1), custom]) {
      expect(jsonValue("value", value)).toBe(value);
    }
  });

  it("can be an API client's page or file, which has fields of its own", ({ expect }) => {
    expect(toJson(jsonValue("value", new Page()))).toBe('{"data":[{"id":"mug"}]}');
    expect(toJson(jsonValue("value", new Attachment()))).toBe('{"name":"mug.png"}');
  });

  it("has the path of each dropped part logged once", ({ expect }) => {
    const warn = spyOnLog("warn");
    const line = { tags: new Set("a"), empty: {}, own: { toJSON: () => 1, hidden: new Map() } };
    for (const _ of [1, 2]) toJson({ lines: [line, line], index: new Map() }, "order");
    expect(warn.mock.calls.flat()).toEqual([
      expect.stringContaining("The Set at order.lines[].tags is stored as {}."),
      expect.stringContaining("The Map at order.index is stored as {}."),
    ]);
  });

  it("is read only once if nothing can have been dropped", ({ expect }) => {
    const get = vi.fn(() => ({ a: 1 }));
    toJson(Object.defineProperty({}, "part", { get, enumerable: true }));
    expect(get).toHaveBeenCalledOnce();
  });
});
