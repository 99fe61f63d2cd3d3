import type { PostgresPort } from "../../shared/postgres/port.ts";
import type { Stores } from "../runtime/deps.ts";

/** The common stores plus Postgres, which only this pattern uses. */
export interface CacheStores extends Stores {
  readonly postgres: PostgresPort;
}

export type AfterReply = (work: (stores: CacheStores) => Promise<unknown>) => void;
