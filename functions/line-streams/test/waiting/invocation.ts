import { SUBREQUEST_LIMIT_CODE, UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";

/** The subrequest limit of one invocation on the Free plan. */
export const SUBREQUESTS_MAX = 50;

/** An invocation that may send only the given number of requests to Redis. */
export function invocation() {
  let sent = 0;
  const count = <Reply>(send: () => Promise<Reply>) => {
    sent += 1;
    if (sent <= SUBREQUESTS_MAX) return send();
    const refusal = { dependency: "redis", fault: "refused", outcome: "not_applied" } as const;
    return Promise.reject(new UpstreamError({ ...refusal, storeCode: SUBREQUEST_LIMIT_CODE }));
  };
  const wrap = (port: RedisPort): RedisPort => ({
    command: (...command) => count(() => port.command(...command)),
    script: (...script) => count(() => port.script(...script)),
  });
  return { wrap, sent: () => sent };
}
