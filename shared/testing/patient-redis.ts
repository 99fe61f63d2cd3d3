/** @module Removes the short timeouts of attempts, which a store on a busy machine can miss. */
import type { RedisCallOptions, RedisPort } from "../redis/port.ts";

export const PATIENT_TIMEOUT_MS = 60_000;

/** Lets each call wait until its deadline, unless `isUnderTest` says that timeouts matter. */
export function patientRedis(port: RedisPort, isUnderTest: () => boolean = () => false): RedisPort {
  const patient = (options?: RedisCallOptions) =>
    isUnderTest()
      ? options
      : { ...options, timeoutMs: PATIENT_TIMEOUT_MS, timeoutMaxMs: PATIENT_TIMEOUT_MS };
  return {
    command: (args, options) => port.command(args, patient(options)),
    script: (script, keys, args, options) => port.script(script, keys, args, patient(options)),
  };
}

/** The address of a test's store. Only a store that belongs to one file has `faults`. */
export interface TestAddress {
  readonly url: string;
  readonly token: string;
  readonly faults?: { list(): readonly unknown[] };
}

/** While a store has an injected fault, the product's timeouts are under test. */
export function hasFaults({ faults }: TestAddress): boolean {
  return faults !== undefined && faults.list().length > 0;
}
