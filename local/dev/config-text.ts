/**
 * @module
 * Narrows the text of a Wrangler configuration, be it TOML or JSONC, to what applies. Wrangler's own reader is not used, because
 * loading it would delay every start, and a project that runs another command may not have it.
 */

const STRING = String.raw`"""[\s\S]*?"""|'''[\s\S]*?'''|"(?:\\.|[^"\\\n])*"|'[^'\n]*'`;
const COMMENT = String.raw`#.*|\/\/.*|\/\*[\s\S]*?\*\/`;
const TRAILING_COMMA = String.raw`,(?=\s*[\]}])`;

function removeOutsideStrings(text: string, pattern: string): string {
  return text.replace(new RegExp(`(${STRING})|${pattern}`, "g"), "$1");
}

export function withoutComments(text: string): string {
  return removeOutsideStrings(text, COMMENT).trim();
}

/** The settings of `env.<environment>`. Those of the top level if there is no such environment. */
export function environmentSection(config: string, environment: string | undefined): string {
  return config.startsWith("{")
    ? jsonSection(config, environment)
    : tomlSection(config, environment);
}

function jsonSection(config: string, environment: string | undefined): string {
  try {
    const { env, ...topLevel } = JSON.parse(removeOutsideStrings(config, TRAILING_COMMA));
    return JSON.stringify((environment && env?.[environment]) ?? topLevel);
  } catch {
    // Wrangler reports the syntax error.
    return config;
  }
}

function tomlSection(config: string, environment: string | undefined): string {
  const tables = config.split(/^(?=[ \t]*\[)/m);
  const sectionOf = (name: string | undefined) =>
    tables.filter((table) => /^\s*\[+\s*env\.["']?([\w-]+)/.exec(table)?.[1] === name).join("");
  return sectionOf(environment) || sectionOf(undefined);
}
