import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import type { Deps } from "../runtime/deps.ts";
import type { Call, EndpointSpec } from "./endpoint.ts";
import type { Performed } from "./perform.ts";
import type { Authentication } from "./request/auth.ts";

/** What the frame and the routes keep in the context of Hono. Handlers get a `Call` instead. */
export interface AppVariables {
  deps: Deps;
  /** As the caller wrote it; asked of the runtime once. */
  url: string;
  /** The endpoint that serves the request; unset while no route has matched. */
  endpoint?: EndpointSpec;
  /** What the response was made of. */
  performed?: Performed;
  /** Who calls, where the app around these routes says it (`mountable-routes.ts`). Else the API key does. */
  caller?: Authentication;
  /** Only behind `checksOf`. */
  call: Call;
  /** Whether a browser asks for a method here that takes a cookie. */
  isCookiePreflight?: boolean;
}

export interface AppEnv {
  Bindings: WorkerEnv;
  Variables: AppVariables;
}
