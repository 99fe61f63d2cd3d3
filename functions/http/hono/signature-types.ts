/** @module Types that appear in the signatures of mountable routes. A project that emits declarations must be able to name them. */

export type { Scope } from "../../../shared/config/scopes-and-tenants.ts";
export type { Caller, MountOptions } from "../request/principal.ts";
export type { Pattern } from "./pattern-type.ts";
