/**
 * @module
 * The Worker's SQL schema: every `functions/<pattern>/postgres/schema.sql`. Each file is idempotent, and is a single
 * statement because Neon accepts only one per request.
 */
import { existsSync, readdirSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { readTextFile } from "../../command-support/text-file.ts";
import type { StackPostgres } from "../stack-file.ts";

const TIMEOUT_MS = 20_000;

export interface SchemaFile {
  /** Relative to the project. */
  readonly path: string;
  readonly statement: string;
}

/** Reads the schema files of the project at `root`, sorted by pattern name. */
export function readSchema(root: string): readonly SchemaFile[] {
  return readdirSync(join(root, "functions"), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => `functions/${entry.name}/postgres/schema.sql`)
    .filter((path) => existsSync(join(root, path)))
    .sort()
    .map((path) => ({ path, statement: readTextFile(join(root, path)) }));
}

/**
 * Applies the schema files to a local Postgres over Neon's HTTP protocol. Idempotent. On failure, throws with the file
 * name and the Postgres error.
 */
export async function applyLocalSchema(root: string, postgres: StackPostgres): Promise<void> {
  for (const { path, statement } of readSchema(root)) {
    const { status, text } = await sendSql(postgres, statement);
    if (status !== 200)
      throw new Error(
        `Postgres rejected the schema in ${path}. Check the file, and that the database user may create tables: ${text}`,
      );
  }
}

/** Sends one statement to a local Postgres. Resolves with the status and the beginning of the response. */
export function sendSql(
  { url, sqlUrl }: StackPostgres,
  statement: string,
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const headers = {
      "content-type": "application/json",
      "neon-connection-string": url,
      "neon-raw-text-output": "true",
      "neon-array-mode": "true",
    };
    const call = request(sqlUrl, { method: "POST", headers, timeout: TIMEOUT_MS }, (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => {
        text += chunk;
      });
      response.on("end", () =>
        resolve({ status: response.statusCode ?? 0, text: text.slice(0, 1000) }),
      );
      response.on("error", reject);
    });
    call.on("timeout", () => call.destroy(new Error(`no response within ${TIMEOUT_MS / 1000} s`)));
    call.on("error", reject);
    call.end(JSON.stringify({ query: statement, params: [] }));
  });
}
