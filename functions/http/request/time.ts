/** @module A point in time in a request body. */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";

const TIME_FORMAT_ERROR = {
  error: "must be a time in Unix milliseconds, or in ISO 8601 with a zone: 2026-12-24T18:00:00Z",
};

export const Time = z.union(
  [
    z.number(TIME_FORMAT_ERROR).min(LIMITS.earliestTimeMs, TIME_FORMAT_ERROR),
    z.iso.datetime({ offset: true, ...TIME_FORMAT_ERROR }),
  ],
  TIME_FORMAT_ERROR,
);

/** Returns Unix milliseconds, which may have a fraction. */
export function toTimeMs(time: number | string): number {
  return typeof time === "string" ? Date.parse(time) : time;
}
