import membersSource from "./members.lua";
import type { RedisCallOptions, RedisPort } from "./port.ts";
import { list, text } from "./reply.ts";
import { defineScript } from "./script.ts";

export interface MembersPage {
  /** The last member before the page; empty for the first page. */
  readonly after: string;
  readonly limit: number;
}

const runMembers = defineScript<[set: string], [from: string, most: number], readonly string[]>(
  membersSource,
  (reply) => list(reply).map(text),
);

/**
 * Reads a page of a sorted set that serves as an index, in which all scores are equal. The read goes to the primary,
 * because a replica may lack acknowledged writes. A page with fewer than `limit` members is the last.
 */
export function listMembers(
  redis: RedisPort,
  set: string,
  { after, limit }: MembersPage,
  options?: RedisCallOptions,
): Promise<readonly string[]> {
  return runMembers(redis, [set], [after === "" ? "-" : `(${after}`, limit], options);
}
