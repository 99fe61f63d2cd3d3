import type { Expired } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import setSource from "./set-metadata.lua";

export interface SetMetadataResult {
  /** `metadata_full`: the store has no room for more metadata of this board. */
  readonly kind: "replaced" | "no_such_board" | "no_such_member" | "metadata_full";
}

export const runSetMetadata = defineScript<
  [operation: string, board: string, metadata: string, members: string, ranking: string],
  [member: string, metadata: string, expiresAtMs: number, answerUntilMs: number],
  SetMetadataResult | Expired
>(withClock(setSource), (reply) => {
  const [kind] = list(reply);
  switch (kind) {
    case "replaced":
    case "no_such_board":
    case "no_such_member":
    case "metadata_full":
      return { kind };
    default:
      return expired(reply);
  }
});
