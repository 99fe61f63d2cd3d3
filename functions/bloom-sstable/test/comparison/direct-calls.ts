/** @module Sends the store's Durable Object the requests that the library would, to measure the object by itself. */
import type {
  SharedCall,
  SharedMethods,
} from "../../../../durable-objects/bloom-sstable/shared-calls.ts";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import type { SstableStoreStub } from "../../store-calls.ts";
import { newValue, PAGE_KEYS, record } from "./records.ts";

export interface DirectBindings {
  readonly SSTABLE_STORE: {
    getByName(name: string): SharedMethods & Pick<SstableStoreStub, "many">;
  };
}

const ENCODER = new TextEncoder();

function toCall(name: string, key: string): SharedCall {
  if (name === "read") return { method: "get", args: [key] };
  if (name === "miss") return { method: "get", args: [`${key}?`] };
  if (name === "list")
    return { method: "scan", args: [{ prefix: "", start: key, end: null, limit: PAGE_KEYS }] };
  const id = `${Math.random()}`.padEnd(32, "0");
  const write = {
    key,
    content: { type: "application/json", value: ENCODER.encode(`"${newValue()}"`) },
    op: { id, body: id, nonce: id.slice(2, 24) },
    condition: { kind: "none" },
    expiresAtMs: Date.now() + 3_000,
  };
  return { method: "write", args: [write] };
}

function isCorrect(name: string, reply: unknown): boolean {
  const { answer } = asRecord(reply);
  const { kind, value, items } = asRecord(answer);
  if (name === "miss") return answer === null;
  return kind === "written" || value !== undefined || (Array.isArray(items) && items.length > 0);
}

/** Returns a function that makes the named call for each record in one request, and tells which results are correct. */
export function directCalls(env: DirectBindings, name: string) {
  const stub = env.SSTABLE_STORE.getByName("main/main/bench");
  return async (numbers: readonly number[]): Promise<boolean[]> => {
    const calls = numbers.map((number) => toCall(name, record(number).key));
    const results = calls.length > 1 ? await stub.many(calls) : [];
    const replies = calls.map(({ method, args }, index) => {
      const result = results[index];
      if (result?.kind === "returned") return result.value;
      return result?.kind === "deferred" ? result.wait() : stub[method](...args);
    });
    return (await Promise.all(replies)).map((reply) => isCorrect(name, reply));
  };
}
