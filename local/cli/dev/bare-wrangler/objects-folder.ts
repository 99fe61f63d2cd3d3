/**
 * @module
 * Keeps a checkout's Durable Objects with the databases that they describe. They belong in `.local/dev`, but
 * Wrangler always uses `.wrangler/state`, which therefore becomes a link to that folder.
 */
import * as fs from "node:fs";
import { dirname, join, relative } from "node:path";
import { makeDataDir } from "../../../command-support/install-location.ts";

const STATE = ".wrangler/state";
const OBJECTS = ".local/dev";
/** The files that Wrangler writes even if the Worker has stored nothing. */
const BOOKKEEPING = /^v3\/observability\/|(?:^|\/)(?:metadata\.sqlite(?:-\w+)?|\.DS_Store)$/;
const RISK = `Wrangler does not run the Durable Objects in ${OBJECTS}, which belong to the databases, and can return old values.`;

/** Links the folders, unless that would delete or hide data. Returns a message for the user, or null. */
export function linkObjectsFolder(root: string): string | null {
  try {
    return link(fs.realpathSync(root));
  } catch (error) {
    return `Warning: ${STATE} could not be linked to ${OBJECTS} (${String(error)}). ${RISK} To avoid that, pass --persist-to ${OBJECTS} to Wrangler.`;
  }
}

/** Whether the link's target is gone, as after `.local` was deleted. Wrangler cannot start with such a link. */
export function hasDanglingLink(root: string): boolean {
  return isLink(join(root, STATE)) && !fs.existsSync(join(root, STATE));
}

function link(root: string): string | null {
  const [state, objects] = [join(root, STATE), join(root, OBJECTS)];
  makeDataDir(dirname(objects));
  for (const dir of [objects, dirname(state)]) fs.mkdirSync(dir, { recursive: true });
  if (fs.existsSync(state) && fs.realpathSync(state) === fs.realpathSync(objects)) return null;
  const mustMove = hasData(state);
  if (mustMove && hasData(objects))
    return `Warning: both ${STATE} and ${OBJECTS} have data, so ${RISK} Stop this command, and move one folder away. To keep the objects in ${OBJECTS}: mv ${STATE} ${STATE}.old. To keep those in ${STATE}: mv ${OBJECTS} ${OBJECTS}.old. To start empty, delete ${STATE} and .local.`;
  if (mustMove && isLink(state))
    return `Warning: ${STATE} links to ${fs.realpathSync(state)}, so ${RISK} Stop this command, and move the contents of that folder into ${OBJECTS}.`;
  const oldTarget = isLink(state) ? fs.readlinkSync(state) : null;
  // Create the link first, so that nothing is moved on a disk without symbolic links.
  const draft = `${state}.link-${process.pid}`;
  fs.symlinkSync(relative(fs.realpathSync(dirname(state)), objects), draft);
  try {
    if (mustMove) {
      fs.rmSync(objects, { recursive: true });
      fs.renameSync(state, objects);
    } else if (!isLink(state)) fs.rmSync(state, { recursive: true, force: true });
    fs.renameSync(draft, state);
  } catch (error) {
    fs.unlinkSync(draft);
    throw error;
  }
  if (oldTarget !== null)
    return `${STATE} linked to ${oldTarget}, which is missing or has no data. It now links to ${OBJECTS}.`;
  return mustMove
    ? `Moved the Durable Objects from ${STATE} to ${OBJECTS}, beside their databases, and left a link. Deleting .local now resets both.`
    : null;
}

function isLink(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

function hasData(dir: string): boolean {
  if (!fs.existsSync(dir)) return false;
  return fs
    .readdirSync(dir, { recursive: true, withFileTypes: true })
    .some(
      (entry) =>
        !entry.isDirectory() &&
        !BOOKKEEPING.test(relative(dir, join(entry.parentPath, entry.name))),
    );
}
