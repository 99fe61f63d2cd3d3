import type { Config } from "../../shared/config/config.ts";
import type { SessionSecret } from "../../shared/config/session-settings.ts";
import { NotConfigured } from "./not-configured.ts";

/**
 * Returns the deployment's signing secrets, newest first.
 *
 * @throws NotConfigured if there is no valid secret
 */
export function getSigningSecrets({
  sessionSecrets,
  faults,
}: Config): readonly [SessionSecret, ...SessionSecret[]] {
  if (faults.instance !== null) throw new NotConfigured(faults.instance);
  if (sessionSecrets !== null) return sessionSecrets;
  throw new NotConfigured(
    faults.sessionSecrets ??
      "SESSION_SECRETS is invalid. Set it to a JSON object of secrets by key id.",
  );
}
