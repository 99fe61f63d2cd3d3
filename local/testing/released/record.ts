/** @module `npm run record-release`: adds this version to what the compatibility tests check. */
import { existsSync } from "node:fs";
import { VERSION } from "../../../shared/version.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { currentNames } from "./current-names.ts";
import { appendRelease, NAMES_FILE } from "./names.ts";
import { fixturePath, recordFixture } from "./stored-data.ts";

readCommandLine({
  usage: "npm run record-release",
  summary:
    "Records this version's public names and a sample of its data. It never replaces a record.",
  options: {},
});

const added = appendRelease(NAMES_FILE, VERSION, currentNames());
process.stdout.write(`Added ${added} names to ${NAMES_FILE}\n`);

const path = fixturePath(VERSION);
const isRecorded = existsSync(path);
if (!isRecorded) await recordFixture(path);
process.stdout.write(`${isRecorded ? "Kept the existing" : "Wrote"} ${path}\n`);
