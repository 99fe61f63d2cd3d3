/**
 * @module
 * Makes the methods of an object from its lines in `surface.ts`.
 */

import { KvError } from "../problem.ts";
import type { Input } from "../request.ts";
import type { Answer } from "../response.ts";
import type { Surface } from "./surface.ts";

/** `request` without its types. */
export type Ask = (route: string, input: Input) => Promise<Answer>;

type Fields = Record<string, unknown>;

/** `await` gives the first page, `for await` every entry of all pages. */
export interface Pages<Page, Entry> extends Promise<Page>, AsyncIterable<Entry> {}

/** @param path the parameters of the object's own path */
export function objectOf<Methods>([base, lines]: Surface, ask: Ask, path: Fields): Methods {
  const methods: Fields = {};
  for (const [name, line] of Object.entries(lines)) {
    methods[name] = (...given: unknown[]) => invoke(ask, base, line, { ...path }, given);
  }
  return methods as Methods;
}

/** The parts of a line: method, path, arguments, mark, and the name behind the mark. */
export const LINE: RegExp = /(\w+) ?(\/\S*|)([\w ]*)(.?)(.*)/;

function invoke(ask: Ask, base: string, line: string, path: Fields, given: unknown[]) {
  const [, method, below, , mark, marked = ""] = line.match(LINE) ?? [];
  const body: Fields = {};
  for (const [, before, name = ""] of line.matchAll(/([{ ])(\w+)/g)) {
    (before === "{" ? path : body)[name] = given.shift();
  }
  const { idempotencyKey, deadlineMs, signal, ...options } = Object(given[0]);
  const read = async (query: Fields) => {
    const input: Input =
      method !== "POST"
        ? { query }
        : mark === "?"
          ? { query, body }
          : { body: { ...query, ...body } };
    const answer = await ask(`${method} ${base}${below}`, {
      path,
      ...input,
      idempotencyKey,
      deadlineMs,
      signal,
    });
    const data = dataOf(answer, marked);
    return mark === ">" ? Object(data)[marked] : data;
  };
  const first = read(options);
  if (mark !== "*") return first;
  return Object.assign(first, {
    async *[Symbol.asyncIterator]() {
      for (let page = await first; ; page = await read({ ...options, cursor: page.cursor })) {
        yield* page[marked];
        if (!page.cursor) return;
      }
    },
  });
}

/** Null for the problem `expected`. @throws KvError for any other */
export function dataOf({ data, error }: Answer, expected?: string): unknown {
  if (!error) return data;
  if (error.code === expected) return null;
  throw new KvError(error);
}
