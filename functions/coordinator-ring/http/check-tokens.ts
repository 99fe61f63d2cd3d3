/**
 * @module
 * Detects wrong tokens on nodes that a request never reaches. Without a map, a request reaches no node at all, and a
 * failed write stops at the leader.
 */
import { storeNodes } from "../../../shared/config/databases.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { Deps } from "../../runtime/deps.ts";
import { rejectedTokens } from "../../runtime/rejected-tokens.ts";
import type { MapText } from "../ring-map.ts";

const PING_MS = 500;

/** An isolate's secrets never change, so it pings only once. */
const checked = new WeakSet<Deps["isolate"]>();

/**
 * Pings every node if the coordinator could not create the ring, or if one node has rejected its token.
 *
 * @throws UpstreamError if the tokens prevent the ring from working
 */
export async function checkTokens(deps: Deps, { texts }: MapText): Promise<void> {
  const { isolate } = deps;
  if (texts.length > 0 && rejectedTokens(isolate).nodes.length === 0) return;
  if (!checked.has(isolate)) {
    checked.add(isolate);
    const databases = new Set(storeNodes(deps.config)?.map(({ database }) => database));
    await Promise.allSettled(
      [...databases].map((name) =>
        deps.redisNamed(name).command(["PING"], { timeoutMaxMs: PING_MS }),
      ),
    );
  }
  if (texts.length > 0 || !rejectedTokens(isolate).isFatal) return;
  throw new UpstreamError({
    dependency: "redis",
    fault: "refused",
    storeCode: "WRONGPASS",
    outcome: "not_applied",
  });
}
