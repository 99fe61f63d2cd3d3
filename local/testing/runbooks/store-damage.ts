/** @module Damages the stored bytes of a deployment's sorted store. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Deployment } from "./deployment.ts";

export interface Cell {
  readonly table: string;
  readonly column: string;
  /** An SQL order whose first row is damaged. */
  readonly order: string;
}

/** A position inside the first block of a table, and inside the first write or message of a row. */
const DAMAGED_BYTE = 20;

export function flipByte(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte, at) => (at === DAMAGED_BYTE ? byte ^ 0xff : byte));
}

/** Changes one cell in the SQLite file of the deployment's only store, and restarts the Worker. */
export async function damageCell(app: Deployment, { table, column, order }: Cell): Promise<void> {
  await app.stopWorker();
  const files = globSync(join(app.dir, "state/**/*SstableStore/*.sqlite"));
  const databases = files.map((file) => new DatabaseSync(file));
  const cells = databases.flatMap((database) => {
    const first = (query: string) => database.prepare(query).get();
    const bytes =
      first(`SELECT 1 FROM sqlite_schema WHERE name = '${table}'`) &&
      first(`SELECT ${column} FROM ${table} ORDER BY ${order}`)?.[column];
    return bytes instanceof Uint8Array ? [{ database, bytes }] : [];
  });
  // The list of stores is an object of the same class, but its rows are shorter.
  const [cell] = cells.sort((a, b) => b.bytes.length - a.bytes.length);
  if (cell === undefined) throw new Error(`No store has a row in ${table}.`);
  cell.database
    .prepare(`UPDATE ${table} SET ${column} = ? WHERE ${column} = ?`)
    .run(flipByte(cell.bytes), cell.bytes);
  for (const database of databases) database.close();
  await app.deploy();
}
