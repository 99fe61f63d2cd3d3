import { createContext } from "preact";
import type { ConsoleTarget } from "../../../../shared/tooling.ts";

/** The Worker and tenant that the `console` command shows. Null in the console that the service itself serves. */
export const ViewedTarget = createContext<ConsoleTarget | null>(null);
