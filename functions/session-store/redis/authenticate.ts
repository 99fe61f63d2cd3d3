/** @module Gives the session scripts the checks of `authenticate.lua`. */
import { withClock } from "../../../shared/redis/clock.ts";
import authenticateSource from "./authenticate.lua";

/** Prepends `clock.lua` and `authenticate.lua` to a script, which keeps its own flags. */
export function withAuthentication(source: string): string {
  const flags = source.slice(0, source.indexOf("\n") + 1);
  return withClock(flags, authenticateSource, source);
}
