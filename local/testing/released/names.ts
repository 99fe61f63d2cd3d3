/**
 * @module
 * `names.txt` lists what programs may rely on, under the version that first recorded it. Lines are only ever appended.
 *
 * | Line | What must hold |
 * |---|---|
 * | `value ./client createClient`, `type ./client Kv` | The entry point exports it |
 * | `required ./client Kv.lock` | The member exists. A listed type has no other required members |
 * | `optional ./client CallOptions.signal` | The member exists, and is optional |
 * | `member ./session-store CurrentSession.end` | The class has this public member |
 * | `field GET /tenants data.cursor` | The route has this field in its `input` or `data` |
 * | `setting LOCK_STORE` | The code reads it, and `docs/configuration.md` lists it |
 * | `route GET /metrics`, `error no_leader` | The service has it |
 * | `command import`, `option import --scale` | `--help` shows it |
 * | `page docs/recovery.md`, `heading docs/recovery.md Lost nodes` | It exists, because a message refers to it |
 */
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CommandError } from "../../command-support/command-error.ts";

export const NAMES_FILE: string = join(import.meta.dirname, "names.txt");

export interface CurrentNames {
  /** What a release of this checkout would promise. */
  readonly promised: readonly string[];
  /** All pages and headings. Deployed Workers may refer to one that today's messages no longer mention. */
  readonly manual: readonly string[];
}

export function readReleased(file: string): string[] {
  return readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

/** Describes each change that would break a program written for a release. */
export function findBreaks(releasedNames: readonly string[], names: CurrentNames): string[] {
  const released = new Set(releasedNames);
  const current = new Set([...names.promised, ...names.manual]);
  const existing = new Set([...current].map(asMember));
  const removed = [...new Set(releasedNames.map(asMember))].filter((name) => !existing.has(name));
  const newlyRequired = [...current].filter((name) => {
    const type = /^required (\S+ \w+)\./.exec(name)?.[1];
    if (type === undefined || !released.has(`type ${type}`)) return false;
    return !released.has(name) || released.has(name.replace("required", "optional"));
  });
  return [
    ...removed.map((name) => `The ${name} is released, but is gone. Restore it.`),
    ...newlyRequired.map(
      (name) =>
        `The ${asMember(name)} is required, but released programs omit it. Make it optional.`,
    ),
  ];
}

const asMember = (name: string) => name.replace(/^(?:required|optional) /, "member ");

/**
 * Appends the new names, and returns their number.
 *
 * @throws CommandError if there is a break, which recording must not hide
 */
export function appendRelease(file: string, version: string, current: CurrentNames): number {
  const released = readReleased(file);
  const breaks = findBreaks(released, current);
  if (breaks.length > 0) throw new CommandError(breaks.join("\n"));
  const added = [...new Set(current.promised)].filter((name) => !released.includes(name));
  if (added.length > 0) appendFileSync(file, `# ${version}\n${added.join("\n")}\n`);
  return added.length;
}
