/** @module Renders the section "How it works" of each pattern's README as a page of the console. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { PATTERNS } from "../../../shared/patterns.ts";

export async function writeLessons(root: string, dir: string): Promise<void> {
  // Only a checkout has this dependency. The package ships the finished pages.
  const { Marked }: typeof import("marked") = createRequire(join(root, "package.json"))("marked");
  // The console has neither Mermaid nor the files that a lesson links to.
  const markdown = new Marked({
    renderer: {
      code: () => "",
      image: () => "",
      link({ tokens }) {
        return this.parser.parseInline(tokens);
      },
    },
  });
  const template = await readFile(join(root, "functions/console/static/lesson.html"), "utf8");
  await mkdir(dir, { recursive: true });
  for (const { id, title } of PATTERNS) {
    const path = join(root, "functions", id, "README.md");
    const readme = await readFile(path, "utf8");
    const lesson = /^## How it works$(.*?)^\*\*Read the code/ms.exec(readme)?.[1];
    if (lesson === undefined) {
      throw new Error(`${path} needs a section "How it works" that ends with "Read the code".`);
    }
    const html = await markdown.parse(lesson);
    const page = template
      .replaceAll("%id%", id)
      .replaceAll("%title%", title)
      .replace("%lesson%", () => html);
    await writeFile(join(dir, `${id}.html`), page);
  }
}
