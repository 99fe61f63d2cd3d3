import { dirname, join, matchesGlob, normalize } from "node:path";
import { canHaveExamples, formatExamples } from "../local/testing/pages/format-examples.ts";
import { headingAnchor } from "../local/testing/pages/heading-anchor.ts";
import {
  describeRules,
  matches,
  perFile,
  type Rule,
  type SourceFile,
} from "../local/testing/rules/house-rules.ts";

const isPage = ({ path }: SourceFile) => path.endsWith(".md");
const isSource = (path: string) => /\.(?:tsx?|lua|sh)$/.test(path);

/** Finds a page's links to files in this repository, each with its anchor, and its label if that is a name in backticks. */
const findLinks = ({ path, text }: SourceFile) =>
  [
    ...text
      .replace(/^```[\s\S]*?^```/gm, "")
      .matchAll(/(`\w+`)?\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g),
  ].map(([, label = "", target = "", heading = ""]) => ({
    label,
    path: target === "" ? path : normalize(join(dirname(path), target)).replace(/\/$/, ""),
    heading,
  }));

/** Returns the anchors that GitHub generates for a page's headings. It numbers repeats: `limiter`, `limiter-1`. */
function findAnchors(page: SourceFile): string[] {
  const counts = new Map<string, number>();
  return [...page.text.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => {
    const anchor = headingAnchor(heading);
    const count = counts.get(anchor) ?? 0;
    counts.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
}

/** Returns the anchors, such as `L12`, of the lines that declare a function or method. */
const findDeclarations = (source: SourceFile | undefined, name: string) =>
  (source?.text ?? "").split("\n").flatMap((line, index) => {
    const declared = /^(?:(?:\w+ )*function\*? | {2}(?:async )?(?!.*;$))(\w+)[(<]/.exec(line)?.[1];
    return declared === name ? [`L${index + 1}`] : [];
  });

/** Whether npm includes a file in the package, according to `files` in package.json. */
function isPacked(path: string, files: readonly SourceFile[]): boolean {
  const manifest = files.find((file) => file.path === "package.json")?.text ?? "";
  const globs: readonly string[] = ["README.md", "LICENSE", ...JSON.parse(manifest).files];
  const last = globs.findLast((glob) => matchesGlob(path, `${glob.replace(/^!/, "")}{,/**}`));
  return last?.startsWith("!") === false;
}

const INDEX = "docs/README.md";

const SETUP = "docs/add-to-your-worker.md";
/** Its Workers have whole configurations of their own. */
const SEVERAL_WORKERS = "docs/guides/several-workers.md";
/** Commands that download the package by its name, in any project, or in CI without a prompt. */
const BY_NAME =
  /\b(?:(?:npm|pnpm|yarn|bun) (?:install|i|add|dlx)|npx (?:-y|--yes)|run: npx(?! --no))(?: -[\w-]+)* edge-kv-patterns(?![\w@-])|edge-kv-patterns(?:@latest|": "(?:[\d^~*]|latest))/;

/** Finds the lines with a comment in a page's shell blocks, and in the commands within its sentences. */
function findShellComments(text: string): string[] {
  const blocks = text.matchAll(/^[ >]*```(?:sh|bash|zsh|shell|console)\b.*\n([\s\S]*?)```/gm);
  const inline = text.matchAll(/`((?:npm|npx|curl) [^`\n]*)`/g);
  return [...blocks, ...inline]
    .flatMap(([, commands = ""]) => commands.split("\n"))
    .filter((line) => /(?:^|[\s;])#/.test(line.replace(/'[^']*'|"[^"]*"/g, "''")));
}

const findUnformatted = (files: readonly SourceFile[]) =>
  formatExamples(files.filter(({ path }) => canHaveExamples(path))).map(({ path }) => path);

const RULES: readonly Rule[] = [
  {
    name: "a Markdown file has exactly one title",
    reason: "the title is what a reader searches for",
    broken: perFile(
      // The summary of a load run is embedded in another page.
      (path) => path.endsWith(".md") && !path.startsWith("loadtest/results/"),
      ({ text }) => {
        const prose = text.replace(/^```[\s\S]*?^```/gm, "");
        const titles = prose.split("\n").filter((line) => line.startsWith("# ")).length;
        return titles === 1 ? null : `${titles} titles`;
      },
    ),
    example: [{ path: "x.md", text: "# a\n# b\n" }],
  },
  {
    name: "a link in a page points to an existing file and heading",
    reason: "a broken link leaves the reader without the information",
    broken: (files) => {
      const paths = new Set(files.map(({ path }) => path));
      const anchors = new Map(files.filter(isPage).map((page) => [page.path, findAnchors(page)]));
      return files.filter(isPage).flatMap((page) =>
        findLinks(page)
          .filter(({ path, heading }) => {
            if (!paths.has(path) && !files.some((file) => file.path.startsWith(`${path}/`))) {
              return true;
            }
            return heading !== "" && !isSource(path) && !anchors.get(path)?.includes(heading);
          })
          .map(({ path, heading }) => `${page.path}: ${path}${heading && `#${heading}`}`),
      );
    },
    example: [{ path: "docs/x.md", text: "# x\n[a](../x.ts)\n[b](#y)" }],
  },
  {
    name: "the index lists every page of the manual",
    reason: "readers find pages through docs/README.md",
    broken: (files) => {
      const listed = files.filter(({ path }) => path === INDEX).flatMap(findLinks);
      return files
        .map(({ path }) => path)
        .filter((path) => /^docs\/(?!api\/).*\.md$/.test(path) && path !== INDEX)
        .filter((path) => !listed.some((link) => link.path === path));
    },
    example: [{ path: "docs/guides/x.md", text: "# x" }],
  },
  {
    name: "a link to a line of source code names the function that is declared there",
    reason: "the function has moved or was renamed: update the link",
    broken: (files) =>
      files.filter(isPage).flatMap((page) =>
        findLinks(page)
          .filter(({ path, heading }) => isSource(path) && heading !== "")
          .flatMap(({ label, path, heading }) => {
            const source = files.find((file) => file.path === path);
            const anchors = findDeclarations(source, label.replaceAll("`", ""));
            if (anchors.includes(heading)) return [];
            return [
              `${page.path}: ${label} links to #${heading}, but is ${anchors[0] ? `at #${anchors[0]}` : `not in ${path}`}`,
            ];
          }),
      ),
    example: [
      { path: "x.md", text: "[`decide`](x.ts#L1)" },
      { path: "x.ts", text: "  decide();\nexport function decide() {}" },
    ],
  },
  {
    name: "a packaged page links only to packaged files and to source code",
    reason:
      "the page is also read in node_modules: add the file to `files` in package.json, or remove the link",
    broken: (files) =>
      files
        .filter((file) => isPage(file) && isPacked(file.path, files))
        .flatMap((page) =>
          [...new Set(findLinks(page).map(({ path }) => path))]
            .filter((path) => !isSource(path) && !isPacked(path, files))
            .map((path) => `${page.path}: ${path}`),
        ),
    example: [
      { path: "package.json", text: '{"files":["docs","!docs/*.png"]}' },
      { path: "docs/x.md", text: "[a](x.png)" },
    ],
  },
  {
    name: "nothing installs the package by its name",
    reason: "the name is not registered yet, so anyone could publish under it",
    broken: perFile((path) => path !== SETUP && !path.endsWith(".test.ts"), matches(BY_NAME)),
    example: [{ path: "x.md", text: "npm install -D edge-kv-patterns" }],
  },
  {
    name: "a page with `npx edge-kv-patterns` links to the setup",
    reason: "in a project without the package, npx downloads whatever has this name",
    broken: (files) =>
      files
        .filter((file) => isPage(file) && file.text.includes("npx edge-kv-patterns"))
        .filter(
          (page) => page.path !== SETUP && !findLinks(page).some(({ path }) => path === SETUP),
        )
        .map(({ path }) => path),
    example: [{ path: "x.md", text: "npx edge-kv-patterns start" }],
  },
  {
    name: "a guide or recipe does not repeat the Worker's configuration",
    reason: `setup is explained once: link to ${SETUP}, and name the patterns for \`init\``,
    broken: perFile(
      (path) => /^docs\/(?:guides|recipes)\//.test(path) && path !== SEVERAL_WORKERS,
      matches(/"compatibility_date"/),
    ),
    example: [{ path: "docs/guides/x.md", text: '{ "compatibility_date": "2026-12-01" }' }],
  },
  {
    name: 'a page has no "Next steps"',
    reason: "link to a page where the reader needs it: the index lists the rest",
    broken: perFile((path) => /^docs\/.*\.md$/.test(path), matches(/^#+ Next steps$/m)),
    example: [{ path: "docs/x.md", text: "## Next steps" }],
  },
  {
    name: "a shell command has no comment",
    reason: "zsh, the default shell of a Mac, reads a pasted # as an argument or a command",
    broken: perFile(
      (path) => path.endsWith(".md") || path === "llms.txt",
      ({ text }) => findShellComments(text).join("\n") || null,
    ),
    example: [{ path: "x.md", text: "1. Run:\n   ```sh\n   npm start # the stack\n   ```" }],
  },
  {
    name: "the file paths in a page exist",
    reason: "readers use these paths to find the code",
    broken: (files) => {
      const paths = new Set(files.map(({ path }) => path));
      return files.filter(isPage).flatMap(({ path, text }) =>
        [
          ...text.matchAll(
            /`((?:functions|durable-objects|shared|local|loadtest)\/[\w./-]+\.\w+)`/g,
          ),
        ]
          .map(([, named = ""]) => named)
          .filter((named) => !paths.has(named))
          .map((named) => `${path}: ${named}`),
      );
    },
    example: [{ path: "x.md", text: "See `shared/gone.ts`." }],
  },
  {
    name: "the examples in pages are formatted",
    reason: "people copy them into their own code: run `npm run format:examples`",
    broken: (files) => findUnformatted(files.filter(({ path }) => !isSource(path))),
    example: [{ path: "x.md", text: "```ts\nif (a) { b(); c(); }\n```" }],
  },
  {
    name: "the examples in docstrings are formatted",
    reason: "the API reference shows them: run `npm run format:examples`",
    broken: (files) => findUnformatted(files.filter(({ path }) => isSource(path))),
    example: [{ path: "x.ts", text: "/**\n * @example\n * if (a) { b(); c(); }\n */" }],
  },
];

describeRules("the pages", RULES);
