// Imports the whole module: an older runtime has no `exports`, and would reject a named import.
import * as runtime from "cloudflare:workers";
import { announce } from "../shared/config/exported-objects.ts";

/** Lets the patterns find a class among the Worker's exports. Call it in the module of the class. */
export function needsNoBinding(className: string): void {
  announce(className, () => Reflect.get(runtime.exports ?? {}, className));
}
