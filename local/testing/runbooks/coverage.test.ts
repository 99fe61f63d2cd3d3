import { describe, expect, it } from "vitest";
import { readRepositoryFile, repositoryPaths } from "../rules/repository-files.ts";
import { NOT_REHEARSED } from "./not-rehearsed.ts";
import { Procedure, parseSections, readSections, type Section } from "./procedures.ts";

const REHEARSALS = repositoryPaths()
  .filter((path) => path.startsWith("local/testing/runbooks/test/"))
  .flatMap((path) => [...readRepositoryFile(path).matchAll(/^rehearse\(\s*"(.+?)",\s*"(.+?)"/gm)]);

/** Most of `production.md` is reference. On the other pages, every section counts. */
const isProcedure = (page: string, { heading, text }: Section) =>
  page !== "production.md" || /^1\. |It worked if|\brotate\b/im.test(`${heading}\n${text}`);

describe.for(["recovery.md", "databases.md", "production.md"])("%s", (page) => {
  const omitted = NOT_REHEARSED[page] ?? { sections: {}, commands: {} };
  const sections = readSections(page).filter((section) => isProcedure(page, section));
  const isRehearsed = ({ heading }: Section) =>
    REHEARSALS.some((match) => match[1] === page && match[2] === heading);
  const unrehearsed = sections.filter((section) => !isRehearsed(section));

  it("has a rehearsal of each section, or a reason why not", () => {
    const headings = unrehearsed.map(({ heading }) => heading);
    expect(headings.sort()).toEqual(Object.keys(omitted.sections).sort());
  });

  it("has a reason for each command outside the rehearsed sections", () => {
    const commands = unrehearsed.flatMap((section) => section.commands);
    expect(commands.filter((command) => !(command in omitted.commands))).toEqual([]);
  });

  it("still prints the commands that are listed as not rehearsed", () => {
    const printed = sections.flatMap((section) => section.commands);
    expect(Object.keys(omitted.commands).filter((one) => !printed.includes(one))).toEqual([]);
  });

  it("gives each procedure a test of success", () => {
    const procedures = sections.filter((one) => isRehearsed(one) || /^1\. /m.test(one.text));
    const untestable = procedures.filter(({ text }) => !text.includes("**It worked if**"));
    expect(untestable.map(({ heading }) => heading)).toEqual([]);
  });
});

describe("a procedure", () => {
  const PAGE = [
    "## Repair",
    "1. Set `REDIS_NODES`, run `kv GET /stores/STORE`, and then `SET marker 1`.",
    "   ```sh",
    "   # A comment",
    "   npx edge-kv-patterns import \\",
    "     --all backup",
    "   ```",
    "```sql\nSELECT 1;\nSELECT\n  2;\n```",
    "### Next",
    "`POST /other`",
  ].join("\n");
  const [repair = expect.unreachable(), next] = parseSections(PAGE);

  it("has the commands of its text and code blocks, up to the next heading", () => {
    expect(repair.commands).toEqual([
      "kv GET /stores/STORE",
      "SET marker 1",
      "npx edge-kv-patterns import \\\n     --all backup",
      "SELECT 1;",
      "SELECT\n  2;",
    ]);
    expect(next?.commands).toEqual(["POST /other"]);
  });

  it("hands out a command only if it is unambiguous and has the placeholders", () => {
    const procedure = new Procedure(repair);
    expect(procedure.command("stores", { STORE: "carts" })).toBe("kv GET /stores/carts");
    expect(() => procedure.command("stores", { TOPIC: "jobs" })).toThrow("no placeholder");
    expect(() => procedure.command("kv")).toThrow("must have one command");
    expect(procedure.untakenCommands()).toEqual(repair.commands.slice(1));
  });
});
