/** @module Tells whether tests that read a variables file could reach a database through it. */
import { readFileSync, statSync } from "node:fs";
import { parseEnv } from "node:util";
import { STORE_VARIABLES } from "../project/store-variables.ts";

/** Recognizes a database that the app configures under a name of its own. */
const DATABASE_ADDRESS = /\.upstash\.io\b|\b(?:postgres(?:ql)?|rediss?):\/\//;

/** The lines that `dev` has added count too. */
export function namesDatabase(path: string): boolean {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  const names = Object.values(STORE_VARIABLES).flat();
  return Object.entries(parseEnv(readFileSync(path, "utf8").trimStart())).some(
    ([name, value = ""]) => (names.includes(name) && value !== "") || DATABASE_ADDRESS.test(value),
  );
}
