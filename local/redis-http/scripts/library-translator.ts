/**
 * @module
 * Translates function libraries that use Upstash's `allow-key-locking` flag in `register_function`. Plain Redis rejects
 * the flag, so it is removed and the key guard enforces it instead.
 *
 * FUNCTION LIST WITHCODE shows the original code, provided that this process loaded it.
 */

import { type Arg, type Command, keyword, type Translated } from "../command.ts";
import type { CommandTable } from "../command-table.ts";
import type { Reply } from "../wire/reply-json.ts";
import { guardLibrary } from "./key-guard.ts";

const LIBRARIES_MAX = 100;

export class LibraryTranslator {
  /** Maps translated code to the original, oldest first. */
  readonly #originals = new Map<string, string>();

  /** Accepts any FUNCTION command. */
  translate(command: Command, table: CommandTable): Translated {
    const verb = keyword(command, 0);
    if (verb === "LIST") return { command, restore: (reply) => this.#withSentCode(reply) };
    const code = command.args.at(-1);
    if (verb !== "LOAD" || !isFlagged(code)) return { command };
    const end = code.indexOf("\n");
    const guarded = `${code.slice(0, end + 1)}${guardLibrary(code.slice(end + 1), table)}`;
    this.#remember(guarded, code);
    return { command: { name: command.name, args: [...command.args.slice(0, -1), guarded] } };
  }

  #remember(guarded: string, code: string): void {
    this.#originals.delete(guarded);
    this.#originals.set(guarded, code);
    const [oldest = ""] = this.#originals.keys();
    if (this.#originals.size > LIBRARIES_MAX) this.#originals.delete(oldest);
  }

  #withSentCode(reply: Reply): Reply {
    if (Array.isArray(reply)) return reply.map((item: Reply) => this.#withSentCode(item));
    if (!Buffer.isBuffer(reply)) return reply;
    const code = this.#originals.get(reply.toString());
    return code === undefined ? reply : Buffer.from(code);
  }
}

function isFlagged(code: Arg | undefined): code is string {
  return typeof code === "string" && code.includes("\n") && code.includes("allow-key-locking");
}
