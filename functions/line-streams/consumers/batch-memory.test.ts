import { expect, it } from "vitest";
import { PAYLOAD_BYTES_MAX } from "../../http/request/message.ts";
import {
  ALL_BATCHES_BYTES_MAX,
  BATCH_BYTES_MAX,
  BatchMemory,
  RESERVATION_TTL_MS,
} from "./batch-memory.ts";

function fill() {
  const memory = new BatchMemory();
  const ids = Array.from({ length: 60 }, (_, n) => `group-${n}`);
  return { memory, ids, granted: ids.map((id) => memory.reserve(id, 0)).filter(Boolean) };
}

it("grants smaller and smaller batches, which always fit a message", () => {
  const { granted } = fill();
  expect(granted[0]).toBe(BATCH_BYTES_MAX);
  expect(granted.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(ALL_BATCHES_BYTES_MAX);
  expect(granted.length).toBeGreaterThan(ALL_BATCHES_BYTES_MAX / BATCH_BYTES_MAX);
  expect(Math.min(...granted)).toBeGreaterThanOrEqual(PAYLOAD_BYTES_MAX);
});

it("frees what a batch does not need", () => {
  const { memory } = fill();
  expect(memory.reserve("late", 0)).toBe(0);
  memory.shrink("group-0", 100);
  expect(memory.reserve("late", 0)).toBeGreaterThan(0);
});

it("lets waiting groups keep half of it, with room that only searches get", () => {
  const { memory, ids } = fill();
  const keep = (isSearch: boolean) =>
    ids.slice(0, 8).filter((id) => memory.keepWhileWaiting(id, { isSearch }));
  expect(keep(false)).toEqual(ids.slice(0, 2));
  expect(keep(true)).toEqual(ids.slice(0, 4));
  memory.shrink("group-0", 0);
  expect(memory.keepWhileWaiting("group-4", { isSearch: true })).toBe(true);
});

it("lets a restarted object replace its reservation", () => {
  expect(fill().memory.reserve("group-0", 0)).toBeGreaterThan(0);
});

it("frees the reservation of an object that was reset, but not of one whose call is slow", () => {
  const { memory, ids } = fill();
  for (const id of ids) memory.renew(id, 1_000);
  expect(memory.reserve("late", RESERVATION_TTL_MS)).toBe(0);
  expect(memory.reserve("late", RESERVATION_TTL_MS + 1_000)).toBe(BATCH_BYTES_MAX);
});
