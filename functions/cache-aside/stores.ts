import type { PostgresPort } from "../../shared/postgres/port.ts";
import type { Stores } from "../runtime/deps.ts";

/** This is the only pattern with Postgres. */
export interface CacheStores extends Stores {
  readonly postgres: PostgresPort;
}

export type AfterReply = (work: (stores: CacheStores) => Promise<unknown>) => void;
