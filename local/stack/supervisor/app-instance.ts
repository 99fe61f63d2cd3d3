/**
 * @module
 * Chooses the `INSTANCE` of the user's Worker on this machine. It is part of every Redis key and Durable Object name, so a
 * change hides all data.
 *
 * Normally none is set: the Worker then has the same instance with and without stores, and under a plain `wrangler dev`.
 * A project that already has local data under the instance `dev` keeps that name.
 */
import { createHash, createHmac } from "node:crypto";
import { createReadStream, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATTERNS } from "../../../shared/patterns.ts";

export const DEV_INSTANCE = "dev";

interface Folders {
  readonly dataDir: string;
  readonly projectDir: string;
}

const instanceFile = (dataDir: string) => join(dataDir, "app-instance");

/** Returns null to leave `INSTANCE` unset. The result is saved in the data folder, which must exist, so it never changes. */
export async function appInstance(folders: Folders): Promise<string | null> {
  const instance = (await existingInstance(folders)) ?? null;
  const path = instanceFile(folders.dataDir);
  if (!existsSync(path)) writeFileSync(path, instance === null ? "" : `${instance}\n`);
  return instance;
}

/** Like `appInstance`, but saves nothing, and returns undefined if the project has no local instance yet. */
export async function existingInstance({
  dataDir,
  projectDir,
}: Folders): Promise<string | null | undefined> {
  const path = instanceFile(dataDir);
  if (existsSync(path)) return readFileSync(path, "utf8").trim() || null;
  const hasDevData = hasDevObjects(projectDir) || (await hasDevKeys(dataDir));
  return hasDevData ? DEV_INSTANCE : undefined;
}

/** Whether a dev server has stored an object of this class in a state folder. */
export function hasStoredObjects(stateDir: string, className: string): boolean {
  const dir = objectsDir(stateDir);
  return listFolder(dir).some(
    (namespace) =>
      namespace.endsWith(`-${className}`) &&
      listFolder(join(dir, namespace)).some((file) => /^[0-9a-f]{64}\./.test(file)),
  );
}

export const wranglerStateDir = (projectDir: string): string =>
  join(projectDir, ".wrangler", "state");

const objectsDir = (stateDir: string) => join(stateDir, "v3", "do");

/**
 * The Durable Objects with fixed names: coordinators and the list of stores, the list of lock spaces, and rate limit
 * policies.
 */
const DEV_OBJECTS = ["", "/main", "/main/policies"].map((rest) => DEV_INSTANCE + rest);

function hasDevObjects(projectDir: string): boolean {
  const dir = objectsDir(wranglerStateDir(projectDir));
  return listFolder(dir).some((namespace) =>
    DEV_OBJECTS.some((name) =>
      existsSync(join(dir, namespace, `${objectId({ namespace, name })}.sqlite`)),
    ),
  );
}

/** Computes `idFromName` as workerd does. workerd cannot change the algorithm, because stored data depends on it. */
function objectId({ namespace, name }: Readonly<Record<"namespace" | "name", string>>): string {
  const key = createHash("sha256").update(namespace).digest();
  const mac = (data: string | Buffer) =>
    createHmac("sha256", key).update(data).digest().subarray(0, 16);
  return Buffer.concat([mac(name), mac(mac(name))]).toString("hex");
}

/** Matches only the start of a key, because snapshots compress the rest. */
const DEV_KEY = new RegExp(
  `(?<![A-Za-z_])${DEV_INSTANCE}:(?:${PATTERNS.map(({ id }) => id.slice(0, 4)).join("|")})`,
);
const OVERLAP_CHARS = 16;

/** Searches Redis's data files directly, because the result is needed before any store starts. */
async function hasDevKeys(dataDir: string): Promise<boolean> {
  const redisDir = join(dataDir, "redis");
  const files = existsSync(redisDir)
    ? readdirSync(redisDir, { recursive: true, encoding: "utf8" })
    : [];
  for (const file of files.filter((name) => /\.(?:aof|rdb)$/.test(name))) {
    let text = "";
    for await (const chunk of createReadStream(join(redisDir, file), "latin1")) {
      text = text.slice(-OVERLAP_CHARS) + chunk;
      if (DEV_KEY.test(text)) return true;
    }
  }
  return false;
}

function listFolder(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder) : [];
}
