/** @module Chooses the load generator. k6 is built from source only if it was asked for. */
import { findK6, findOrBuildK6 } from "../../../local/cli/doctor/k6.ts";
import type { GeneratorName } from "../../run-file/schema.ts";
import { builtInGenerator } from "./built-in.ts";
import type { Generator } from "./generator.ts";
import { k6Generator } from "./k6.ts";
import { stopOnHang } from "./stop-on-hang.ts";

/** @param wanted `null` selects k6 if it is installed, and otherwise the built-in generator */
export async function chooseGenerator(
  wanted: GeneratorName | null,
  log: (line: string) => void,
  signal: AbortSignal,
): Promise<Generator> {
  if (wanted === "built-in") {
    log("Using the built-in load generator.");
    return stopOnHang(builtInGenerator());
  }
  const k6 = wanted === "k6" ? await findOrBuildK6(log, signal) : await findK6();
  if (k6 === null) {
    log("Using the built-in load generator, because k6 1.3 or later is not installed.");
    return stopOnHang(builtInGenerator());
  }
  log(`Using k6 ${k6.version} as the load generator.`);
  return stopOnHang(k6Generator(k6));
}
