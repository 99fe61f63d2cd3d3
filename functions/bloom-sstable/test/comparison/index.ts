/**
 * @module
 * The Worker of `npm run bench -- --store`. It runs the same calls against `kv.store` or against a plain Durable
 * Object, depending on its variable `SUBJECT`.
 */
import { DurableObject } from "cloudflare:workers";
import { patterns } from "../../../library/index.ts";
import { type DirectBindings, directCalls } from "./direct-calls.ts";
import { newValue, PAGE_KEYS, record } from "./records.ts";

export { SstableStore } from "../../../../durable-objects/bloom-sstable/sstable-store.ts";

type Puts = readonly { readonly put: { readonly key: string; readonly value: string } }[];

interface Subject {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
  batch(puts: Puts): Promise<unknown>;
  list(range: { start: string; limit: number }): Promise<{ items: { key: string }[] }>;
}

/** What a Workers developer would write instead of using the library. */
export class PlainStore extends DurableObject {
  get(key: string): string | null {
    return this.ctx.storage.kv.get<string>(key) ?? null;
  }

  set(key: string, value: string): void {
    this.ctx.storage.kv.put(key, value);
  }

  batch(puts: Puts): void {
    for (const { put } of puts) this.set(put.key, put.value);
  }

  list(range: { start: string; limit: number }): { items: { key: string; value: string }[] } {
    const entries = this.ctx.storage.kv.list<string>(range);
    return { items: Array.from(entries, ([key, value]) => ({ key, value })) };
  }
}

/** Each function resolves to whether its result was correct. */
const CALLS: Record<string, (store: Subject, number: number) => Promise<boolean>> = {
  read: async (store, number) => (await store.get(record(number).key)) === record(number).value,
  miss: async (store, number) => (await store.get(`${record(number).key}?`)) === null,
  async list(store, number) {
    const { key } = record(number);
    return (await store.list({ start: key, limit: PAGE_KEYS })).items[0]?.key === key;
  },
  async write(store, number) {
    await store.set(record(number).key, newValue());
    return true;
  },
};

interface Bindings extends DirectBindings {
  readonly SUBJECT: string;
  readonly PLAIN_STORE: DurableObjectNamespace<PlainStore>;
}

export default {
  /**
   * `/load` writes `count` keys after the first `keys` in one batch. Other paths make `count` calls on those first keys,
   * `width` at a time. With `isDirect`, they bypass the library.
   */
  async fetch(request, env) {
    const { pathname, searchParams } = new URL(request.url);
    const [keys, count] = [Number(searchParams.get("keys")), Number(searchParams.get("count"))];
    const store: Subject =
      env.SUBJECT === "plain" ? env.PLAIN_STORE.getByName("bench") : patterns(env).store("bench");
    const call = CALLS[pathname.slice(1)];
    const width = Number(searchParams.get("width"));
    const direct =
      searchParams.get("isDirect") === "true" ? directCalls(env, pathname.slice(1)) : null;
    try {
      if (call === undefined) {
        await store.batch(Array.from({ length: count }, (_, at) => ({ put: record(keys + at) })));
      }
      for (let done = 0; call !== undefined && done < count; done += width) {
        const numbers = Array.from({ length: width }, () => Math.floor(Math.random() * keys));
        const results = await (direct?.(numbers) ??
          Promise.all(numbers.map((number) => call(store, number))));
        if (results.includes(false)) throw new Error("wrong result");
      }
      return new Response();
    } catch (error) {
      return new Response(String(error), { status: 500 });
    }
  },
} satisfies ExportedHandler<Bindings>;
