/**
 * @module
 * The test isolate with session secrets and a policy. Work after a response is deferred until the test runs it.
 */

import type { SessionSecret } from "../../../shared/config/session-settings.ts";
import {
  createIsolate,
  type Isolate,
  type IsolateDatabase,
  type IsolateOptions,
} from "../../runtime/test/isolate.ts";
import type { SessionAccess, SessionStores } from "../context.ts";
import { SESSION_POLICY, type SessionPolicy } from "../lifetime-policy.ts";

type Secrets = readonly [SessionSecret, ...SessionSecret[]];

export interface Fixture extends Isolate<SessionAccess> {
  /** Runs the work that was deferred until after the responses, and returns the number of tasks. */
  settled(): Promise<number>;
  /** Starts another Worker of the same deployment, with other options. */
  newIsolate(options?: FixtureOptions): Fixture;
}

export interface FixtureOptions extends IsolateOptions {
  readonly policy?: Partial<SessionPolicy>;
  readonly secrets?: Secrets;
}

export const OLD_SECRET: SessionSecret = { kid: "old", secret: "o".repeat(32) };
export const NEW_SECRET: SessionSecret = { kid: "new", secret: "n".repeat(32) };

export function createFixture(database: IsolateDatabase, options: FixtureOptions = {}): Fixture {
  const isolate = createIsolate(database, options);
  const { instance } = isolate;
  const { policy = {}, secrets = [OLD_SECRET] } = options;
  const later: ((stores: SessionStores) => Promise<unknown>)[] = [];
  return {
    ...isolate,
    request(timed) {
      const { redis, attempts, newId } = isolate.request(timed);
      return {
        redis,
        attempts,
        instance,
        cacheKey: isolate,
        secrets,
        policy: { ...SESSION_POLICY, ...policy },
        newId: () => newId().slice(0, 22),
        afterReply: (work) => void later.push(work),
      };
    },
    async settled() {
      const works = later.splice(0);
      for (const work of works) await work(isolate.request());
      return works.length;
    },
    newIsolate: (different = {}) => createFixture(database, { ...options, instance, ...different }),
  };
}
