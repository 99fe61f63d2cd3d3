/**
 * @module
 * Detects secrets that the service does not read. It ignores unknown names so that a rollback works with newer
 * secrets, so only the deploy can catch a typo before it has an effect.
 */
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { closestMatch, editDistance } from "../../command-support/command-line.ts";
import { type Deployment, MAIN_SECRETS } from "../preflight/deployment.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { SETTINGS } from "../project/own-settings.ts";

const VALID_NAMES = [...MAIN_SECRETS, ...SPLITTABLE_LISTS.flatMap(partNames), ...SETTINGS];

/** The largest edit distance that counts as a typo. A name that differs more may be intentional. */
const TYPO_EDITS_MAX = 2;

/** Only a typo stops the deploy, and not if Cloudflare already has that secret from an earlier one. */
export function checkUnknownNames({ known, secrets }: Deployment): ConfigIssue[] {
  const names = Object.keys(known).filter((name) => known[name]?.source === "secrets file");
  const unused = VALID_NAMES.filter((name) => !names.includes(name));
  return names
    .filter((name) => !VALID_NAMES.includes(name))
    .map((name) => {
      const suggestion = closestMatch(name.toUpperCase(), unused);
      const isTypo =
        suggestion !== null && editDistance(name.toUpperCase(), suggestion) <= TYPO_EDITS_MAX;
      return {
        isError: isTypo && !secrets?.includes(name),
        problem: `The Worker does not read a secret named ${name}.${suggestion === null ? "" : ` Did you mean ${suggestion}?`}`,
        fix: "correct it in the secrets file, or remove it",
      };
    });
}
