import type { Command } from "../command.ts";
import type { Reply } from "../wire/reply-json.ts";

/** A command in the form in which it is sent to Redis. */
export interface Translated {
  readonly command: Command;
  /** Converts Redis's reply to the one that the client expects. Absent if no conversion is needed. */
  readonly restore?: (reply: Reply) => Reply;
}
