/**
 * @module
 * `LOCATION_HINT`: the region in which Cloudflare creates our Durable Objects. By default, each object is created near
 * its first caller.
 */
import { type Bindings, type Setting, textRule, textSetting } from "./read-binding.ts";

const REGIONS = "wnam|enam|sam|weur|eeur|apac|apac-ne|apac-se|oc|afr|me";

const LOCATION_HINT_RULE = textRule({
  form: new RegExp(`^(?:${REGIONS})$`),
  message: `it must be ${REGIONS}`,
});

export function readLocationHint(env: Bindings): Setting<string> {
  return textSetting(env, "LOCATION_HINT", LOCATION_HINT_RULE);
}
