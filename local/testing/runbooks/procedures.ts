/** @module Reads the sections of a runbook, and the commands that they print. */
import { readRepositoryFile } from "../rules/repository-files.ts";

export interface Section {
  readonly heading: string;
  /** Everything up to the next heading of any level. */
  readonly text: string;
  readonly commands: readonly string[];
}

const CODE = /^ *```(\w*)\n([\s\S]*?)^ *```$|`([^`\n]+)`/gm;
/** A program, or a word in capitals with arguments: an HTTP request, a Redis command or an SQL statement. */
const INLINE_COMMAND = /^(?:kv|npx|npm|curl|redis-cli|psql|[A-Z]+) \S/;

/** `page` is a file name in `docs/`. */
export const readSections = (page: string): Section[] =>
  parseSections(readRepositoryFile(`docs/${page}`));

export function parseSections(markdown: string): Section[] {
  const sections: { heading: string; text: string }[] = [];
  let isInBlock = false;
  for (const line of markdown.split("\n")) {
    if (line.trimStart().startsWith("```")) isInBlock = !isInBlock;
    const heading = isInBlock ? undefined : /^#+ (.+)/.exec(line)?.[1];
    const current = sections.at(-1);
    if (heading !== undefined) sections.push({ heading, text: "" });
    else if (current !== undefined) current.text += `${line}\n`;
  }
  return sections.map((section) => ({ ...section, commands: commandsIn(section.text) }));
}

function commandsIn(text: string): string[] {
  const commands = [...text.matchAll(CODE)].flatMap(([, language, block = "", inline]) => {
    if (inline !== undefined) return INLINE_COMMAND.test(inline) ? [inline] : [];
    if (language === "sql") return block.split(/(?<=;)\n/);
    return language === "sh" ? block.split(/(?<!\\)\n/) : [];
  });
  const trimmed = commands.map((command) => command.trim());
  return [...new Set(trimmed)].filter((command) => command !== "" && !command.startsWith("#"));
}

/** A section as its rehearsals see it. It records which commands they have taken. */
export class Procedure {
  readonly #section: Section;
  readonly #taken = new Set<string>();

  constructor(section: Section) {
    this.#section = section;
  }

  static of(page: string, heading: string): Procedure {
    const section = readSections(page).find((one) => one.heading === heading);
    if (section === undefined) throw new Error(`${page} has no section "${heading}".`);
    return new Procedure(section);
  }

  /**
   * Returns the only command that contains or matches `part`, with its placeholders replaced. Name as little of the
   * command as identifies it, so that it is the page that decides what runs.
   */
  command(part: string | RegExp, placeholders: Readonly<Record<string, string>> = {}): string {
    const { heading, commands } = this.#section;
    const [command, ...others] = commands.filter((one) =>
      typeof part === "string" ? one.includes(part) : part.test(one),
    );
    if (command === undefined || others.length > 0)
      throw new Error(`"${heading}" must have one command with ${part}:\n${commands.join("\n")}`);
    this.#taken.add(command);
    return Object.entries(placeholders).reduce((text, [name, value]) => {
      if (!text.includes(name)) throw new Error(`"${command}" has no placeholder ${name}.`);
      return text.replaceAll(name, () => value);
    }, command);
  }

  /** Returns the first group of `pattern` in the section's text, such as a request body or a line of configuration. */
  quote(pattern: RegExp): string {
    const match = pattern.exec(this.#section.text);
    if (match === null) throw new Error(`"${this.#section.heading}" does not match ${pattern}.`);
    return match[1] ?? match[0];
  }

  untakenCommands(): string[] {
    return this.#section.commands.filter((command) => !this.#taken.has(command));
  }
}
