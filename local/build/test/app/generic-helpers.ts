/** @module Exports whose inferred types a project with `declaration: true` must be able to write out. */
import { patternsOf, type Store, type Topic } from "edge-kv-patterns";
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";

export const patterns = patternsOf(bloomSstable);
export const readers = <Value>(store: Store<Value>) => ({
  one: (key: string) => store.entry(key),
  many: (keys: string[]) => store.getMany(keys),
  methods: { ...store },
});
export const failed = <Job>(topic: Topic<Job>) => topic.group("jobs").deadLetters();
