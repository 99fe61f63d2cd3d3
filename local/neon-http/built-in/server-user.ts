/**
 * @module
 * Postgres refuses to run as root, which is the default user in containers and CI. There it runs as a non-root user
 * with permission to open any file, because project folders are often not world-readable.
 */
import { chownSync, statSync } from "node:fs";

export interface ServerUser {
  /** To be put in front of a command. */
  readonly prefix: readonly string[];
  /** Gives it a folder, as Postgres demands for its data; what is in the folder may belong to anybody. */
  own(folder: string): void;
}

const NOBODY = 65_534;

/** `folder`: the data. Whoever owns it already stays its owner. Throws with a text for users. */
export function serverUser(folder: string): ServerUser {
  if (process.getuid?.() !== 0) return { prefix: [], own: () => {} };
  if (process.platform !== "linux") {
    throw new Error("Postgres refuses to run as root. Run the command as a non-root user.");
  }
  const owner = statSync(folder, { throwIfNoEntry: false });
  const { uid, gid } =
    owner === undefined || owner.uid === 0 ? { uid: NOBODY, gid: NOBODY } : owner;
  return {
    prefix: [
      "setpriv",
      `--reuid=${uid}`,
      `--regid=${gid}`,
      "--clear-groups",
      // Otherwise access(2), with which Postgres looks for its files, does not regard the capability.
      "--securebits=+no_setuid_fixup",
      "--inh-caps=+dac_override",
      "--ambient-caps=+dac_override",
    ],
    own: (path) => chownSync(path, uid, gid),
  };
}
