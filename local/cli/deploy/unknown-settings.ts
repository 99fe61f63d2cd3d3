/**
 * @module
 * Detects secrets that the Worker does not read. The Worker ignores unknown names so that a
 * rollback works with newer secrets, so only the deploy can catch a typo before it has an effect.
 */
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { closestMatch, editDistance } from "../../command-support/command-line.ts";
import { type Deployment, MAIN_SECRETS, type Problem } from "./preflight.ts";

const SETTINGS = [
  ...MAIN_SECRETS,
  ...SPLITTABLE_LISTS.flatMap(partNames),
  "INSTANCE",
  "RATE_LIMIT_STORE",
  "LOCK_STORE",
  "LOCATION_HINT",
  "MULTI_TENANT",
  "SUBREQUEST_LIMIT",
];

/** The largest edit distance that counts as a typo. A name that differs more may be intentional. */
const TYPO_EDITS_MAX = 2;

export interface UnknownName extends Problem {
  /** A typo stops the deploy. Any other unknown name only gets a note. */
  readonly isTypo: boolean;
}

export function unknownNames({ known, secrets }: Deployment): readonly UnknownName[] {
  const names = Object.keys(known).filter((name) => known[name]?.source === "secrets file");
  return findUnknown(names, SETTINGS).map(({ name, hint, isTypo }) => ({
    what: `The Worker does not read a secret named ${name}.${hint}`,
    fix: "correct it in the secrets file, or remove it",
    // If Cloudflare already has the secret, it was deployed before and is not treated as a typo.
    isTypo: isTypo && !secrets?.includes(name),
  }));
}

/** Finds the names that are not valid, each with a hint at the nearest valid name that is not already in use. */
function findUnknown(names: readonly string[], valid: readonly string[]) {
  const unusedNames = valid.filter((name) => !names.includes(name));
  const lower = unusedNames.map((name) => name.toLowerCase());
  return names
    .filter((name) => !valid.includes(name))
    .map((name) => {
      const suggestion = closestMatch(name.toLowerCase(), lower);
      if (suggestion === null) return { name, hint: "", isTypo: false };
      const isTypo = editDistance(name.toLowerCase(), suggestion) <= TYPO_EDITS_MAX;
      return { name, hint: ` Did you mean ${unusedNames[lower.indexOf(suggestion)]}?`, isTypo };
    });
}
