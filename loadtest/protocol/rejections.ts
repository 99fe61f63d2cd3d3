/** @module Tells a request that was rejected or lost from one that got a wrong response. */
import { EDGE_ERROR, PARTLY_UNAVAILABLE, type RequestRecord } from "./k6-output.ts";

/** Statuses with which an overloaded service may reject requests, and 0 for no response. */
const REJECTION_STATUSES: readonly number[] = [0, 429, 503, 504];
const REJECTION_CODES: readonly string[] = ["contended", EDGE_ERROR, PARTLY_UNAVAILABLE];

/**
 * Error codes with which a journey marks a response as wrong. The status alone is ambiguous: a limiter also returns 429
 * when it works correctly, and a journey that threw has status 0.
 */
const WRONG_RESPONSE_CODES = /^(?:journey_failed|refused_early|wrong_)/;

/** A rejected write was either not applied or has an unknown outcome. */
export const isRejection = ({ status, error }: Pick<RequestRecord, "status" | "error">): boolean =>
  error !== null &&
  !WRONG_RESPONSE_CODES.test(error) &&
  (REJECTION_CODES.includes(error) || REJECTION_STATUSES.includes(status));
