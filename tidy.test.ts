/**
 * @module
 * Repository rules that no compiler or linter checks, each with its reason. Each rule is also tested against example
 * files that violate it.
 */

import { basename, dirname, join, relative } from "node:path";
import {
  describeRules,
  matches,
  perFile,
  type Rule,
  type SourceFile,
} from "./local/testing/rules/house-rules.ts";
import { fragmentProblems } from "./local/testing/rules/lua-fragments.ts";
import { slowExpressions } from "./local/testing/rules/slow-expressions.ts";
import { PATTERNS } from "./shared/patterns.ts";

const PATTERN_IDS: readonly string[] = PATTERNS.map(({ id }) => id);
/** Folders of Durable Objects and protocols that several patterns share. */
const SHARED_FOLDERS = ["metrics", "records", "hash-ring", "waiting", "outbox"];
const LINES_USUAL_MAX = 400;

/** The one way in which each adapter may import its SDK. */
const SDK_IMPORTS: Readonly<Record<string, string>> = {
  "shared/redis/rest-api.ts": 'from "@upstash/redis/cloudflare"',
  "shared/postgres/sql-over-http.ts": 'import("@neondatabase/serverless"',
  "functions/rate-limiting/upstash/sdk.ts": 'from "@upstash/redis/cloudflare"',
};

/** These call the HTTP service or a user's webhook, never a store. */
const FETCH_CALLERS = [
  "shared/client/",
  "functions/console/",
  "functions/line-streams/consumers/webhook.ts",
];

const isCode = (path: string) => /\.tsx?$/.test(path) && !path.endsWith(".d.ts");
const isTest = (path: string) => path.endsWith(".test.ts") || /\/test(?:ing)?\//.test(path);
const isProduct = (path: string) =>
  isCode(path) && !isTest(path) && /^(?:functions|durable-objects|shared)\//.test(path);
const patternOf = (path: string) =>
  /^(?:functions|durable-objects|shared\/protocols)\/([^/]+)\//.exec(path)?.[1];
const builtPatterns = (files: readonly SourceFile[]) =>
  PATTERN_IDS.filter((id) => files.some(({ path }) => path.startsWith(`functions/${id}/`)));

const importOf = (path: string) => `"${path.startsWith(".") ? path : `./${path}`}"`;

const RULES: readonly Rule[] = [
  {
    name: "a source file of more than 400 lines gives a reason, starting with `Long because`",
    reason: "a file should cover one concept; split it at a concept boundary, not at a line count",
    broken: perFile(
      (path) => isCode(path) && !isTest(path),
      ({ text }) => {
        const lines = text.split("\n").length - 1;
        return lines > LINES_USUAL_MAX && !text.includes("Long because") ? `${lines} lines` : null;
      },
    ),
    example: [{ path: "shared/long.ts", text: "\n".repeat(LINES_USUAL_MAX + 1) }],
  },
  {
    name: "file names are kebab-case and descriptive",
    reason: "names like utils, helpers and common attract unrelated code",
    broken: perFile(isCode, ({ path }) => {
      const name = basename(path).split(".")[0] ?? "";
      if (!/^[a-z0-9]+(?:-[a-z0-9]+)*$/.test(name)) return "not kebab-case";
      return /^(utils?|helpers?|common|misc)$/.test(name) ? "says nothing" : null;
    }),
    example: [{ path: "shared/utils.ts", text: "" }],
  },
  {
    name: "time and randomness are passed in as arguments",
    reason: "a test cannot replay a race if the code reads the clock itself",
    broken: perFile(
      (path) =>
        isCode(path) &&
        !isTest(path) &&
        path !== "shared/client/platform/platform.ts" &&
        (path.startsWith("shared/") ||
          PATTERN_IDS.some((id) => path.startsWith(`functions/${id}/`))),
      // Docstrings are exempt, because their examples show what to pass in.
      matches(/^(?!\s*\*).*\b(?:Math\.random\b|Date\.now\b|new Date\(\)|performance\.now\b)/m),
    ),
    example: [{ path: "functions/leaderboard/submit-scores.ts", text: "const now = Date.now();" }],
  },
  {
    name: "a pattern never imports another pattern",
    reason: "importing one pattern must not bundle the others; move common code to shared/",
    broken: perFile(
      // The library, the monitoring and the console import all patterns, and so do the tests of `functions/tooling/`.
      (path) =>
        isCode(path) &&
        !path.startsWith("functions/tooling/test/") &&
        !["library", "monitoring", "console"].includes(patternOf(path) ?? "library"),
      ({ path, text }) => {
        const others = PATTERN_IDS.filter((id) => id !== patternOf(path));
        // The client's folders hold only the methods, which bundle none of a pattern's endpoints.
        return (
          others.find((id) => new RegExp(`from "[^"]*(?<!client/patterns)/${id}/`).test(text)) ??
          null
        );
      },
    ),
    example: [
      { path: "functions/leaderboard/x.ts", text: 'import { a } from "../cache-aside/a.ts";' },
    ],
  },
  {
    name: "a pattern's Durable Object and protocol are in folders named after it",
    reason: "searching for a pattern's name should find all of its parts",
    broken: perFile(
      (path) => /^(?:durable-objects|shared\/protocols)\/[^/]+\//.test(path),
      ({ path }) =>
        [...PATTERN_IDS, ...SHARED_FOLDERS].includes(patternOf(path) ?? "")
          ? null
          : "is no pattern",
    ),
    example: [{ path: "durable-objects/lock-server/x.ts", text: "" }],
  },
  {
    name: "only the adapters import a store's SDK, and Neon's driver is imported lazily",
    reason: "the adapters send each write once and keep users' data out of errors",
    broken: perFile(isProduct, ({ path, text }) => {
      const allowed = SDK_IMPORTS[path];
      const imports = text.match(
        /(?:from |import\(?\s*)"@(?:upstash\/redis|neondatabase\/)[^"]*"/g,
      );
      return imports?.find((found) => found !== allowed) ?? null;
    }),
    example: [
      {
        path: "shared/postgres/sql-over-http.ts",
        text: 'import { neon } from "@neondatabase/serverless";',
      },
    ],
  },
  {
    name: "no module builds a request to Upstash or Neon itself",
    reason: "the providers' SDKs own their wire protocols",
    broken: perFile(isProduct, ({ path, text }) => {
      const code = text.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "");
      const protocol =
        /["'`](?:Neon-[A-Z]|Upstash-(?:Encoding|Sync))|\/(?:pipeline|multi-exec)["`]/i;
      const request = /(?<![\w.]|async )fetch\((?!\w+: )|\b(?:globalThis|self)\.fetch\b/;
      const mayFetch = FETCH_CALLERS.some((prefix) => path.startsWith(prefix));
      return (protocol.exec(code) ?? (mayFetch ? null : request.exec(code)))?.[0] ?? null;
    }),
    example: [{ path: "shared/redis/x.ts", text: "await fetch(url, { body: command });" }],
  },
  {
    name: "a Lua script has its header, its wrapper and its test",
    reason: "without the flag Upstash locks the whole database for each call of the script",
    broken: (files) =>
      files
        .filter(({ path }) => path.endsWith(".lua"))
        .flatMap(({ path, text }) => {
          const output: string[] = [];
          if (!/^#!lua flags=(?:no-writes,)?allow-key-locking\n/.test(text)) output.push("header");
          const part = dirname(path).replace(/\/redis(?:\/[^/]+)?$/, "");
          const inPart = files.filter((file) => file.path.startsWith(`${part}/`));
          const importsIt = (file: SourceFile) =>
            file.text.includes(importOf(relative(dirname(file.path), path)));
          if (!inPart.some((file) => !isTest(file.path) && importsIt(file))) output.push("wrapper");
          if (!inPart.some((file) => file.path.endsWith(".redis.test.ts"))) output.push("test");
          return output.map((what) => `${path}: has no ${what}`);
        }),
    example: [{ path: "functions/leaderboard/x.lua", text: "return 1\n" }],
  },
  {
    name: "a Lua fragment lists what it needs from other files and what it defines for them",
    reason: "fragments share their top-level locals, but are read one file at a time",
    broken: (files) => fragmentProblems(files.filter(({ path }) => path.endsWith(".lua"))),
    example: [{ path: "functions/leaderboard/x.lua", text: "return { now }\n" }],
  },
  {
    name: "a built pattern has routes, schema, README, tests, journey and a README row",
    reason: "a pattern needs all of these to be usable, tested and measured",
    broken: (files) =>
      builtPatterns(files).flatMap((id) => {
        const has = (path: string) => files.some((file) => file.path === path);
        const wanted = ["http/routes.ts", "http/schema.ts", "README.md"].map(
          (f) => `functions/${id}/${f}`,
        );
        wanted.push(`loadtest/journeys/${id}.ts`);
        const missing = wanted.filter((path) => !has(path));
        const tests = files.filter(
          ({ path }) => path.startsWith(`functions/${id}/`) && path.endsWith(".test.ts"),
        );
        if (tests.length === 0) missing.push(`functions/${id}/*.test.ts`);
        const readme = files.find(({ path }) => path === "README.md");
        if (!readme?.text.includes(`functions/${id}/README.md`))
          missing.push(`README row of ${id}`);
        return missing;
      }),
    example: [{ path: "functions/leaderboard/http/routes.ts", text: "" }],
  },
  {
    name: "`Object(value)` is not used as a cast",
    reason: "it returns `any`; read an unknown value with `asRecord` or a schema",
    broken: perFile(
      (path) => isCode(path) && !isTest(path) && path !== "shared/kernel/as-record.ts",
      // `Object(value) === value` only tests for a primitive.
      matches(/(?<![\w.$])Object\((?!(\w+)\) === \1\b).*/),
    ),
    example: [{ path: "shared/x.ts", text: "const { code } = Object(error);" }],
  },
  {
    name: "a regular expression takes linear time, or says `Backtracking is harmless because` above it",
    reason: "a caller's text would stall the isolate; anchor it, or use shared/kernel/trim.ts",
    broken: perFile(isProduct, ({ text }) => slowExpressions(text).join(", ") || null),
    example: [{ path: "functions/x.ts", text: 'text.replace(/ +$/, "");' }],
  },
  {
    name: "there is no TODO in the code",
    reason: "TODO comments get forgotten; file an issue instead",
    broken: perFile(
      (path) => (isCode(path) || path.endsWith(".lua")) && path !== "tidy.test.ts",
      matches(/\b(?:TODO|FIXME|XXX|HACK)\b/),
    ),
    example: [{ path: "shared/x.ts", text: "// TODO later" }],
  },
  {
    name: "a URL's pathname is never used as a file path",
    reason: "a URL is percent-encoded, which breaks paths with spaces or non-ASCII characters",
    broken: perFile(
      (path) => isCode(path) && path !== "tidy.test.ts",
      matches(/import\.meta\.url\)\.pathname/),
    ),
    example: [{ path: "local/x.ts", text: 'new URL("./y.ts", import.meta.url).pathname' }],
  },
  {
    name: "no test is skipped or marked as the only one to run",
    reason: "a skipped test protects nothing",
    broken: perFile(
      (path) => path.endsWith(".test.ts") && path !== "tidy.test.ts",
      matches(/\b(?:it|test|describe)\.(?:only|skip|todo)\b/),
    ),
    example: [{ path: "shared/x.test.ts", text: "it.only('x', () => {})" }],
  },
  {
    name: "a test reads the console only through `spyOnLog`",
    reason: "test files share a console, so a plain spy also sees the lines of other tests",
    broken: perFile(
      (path) => isCode(path) && !["tidy.test.ts", "local/testing/spy-on-log.ts"].includes(path),
      matches(/\b(?:spyOn|mocked|expect)\(\s*console[,.].*/),
    ),
    example: [{ path: "shared/x.test.ts", text: 'vi.spyOn(console, "warn");' }],
  },
  {
    name: "the lock file contains no download URLs",
    reason: "the URL of a private mirror breaks installation for everyone else",
    broken: perFile(
      (path) => basename(path) === "package-lock.json",
      matches(/"resolved": "http[^"]*"/),
    ),
    example: [{ path: "package-lock.json", text: '"resolved": "https://mirror/x.tgz"' }],
  },
  {
    name: "dependencies are pinned exactly",
    reason: "a caret pulls in a second wrangler and a second workerd",
    broken: perFile(
      (path) => path === "package.json",
      ({ text }) => {
        // Peer dependencies are exempt, because their ranges describe compatible apps.
        const { peerDependencies, ...own } = JSON.parse(text);
        return /"(?:[@a-z0-9/._-]+)":"[\^~*][^"]*"/i.exec(JSON.stringify(own))?.[0] ?? null;
      },
    ),
    example: [{ path: "package.json", text: '{"dependencies":{"hono": "^4.0.0"}}' }],
  },
  {
    name: "each lock file has an .npmrc that makes npm follow the two rules above",
    reason: "by default, npm writes download URLs and carets, so every update would fail the tests",
    broken: (files) =>
      files
        .filter(
          ({ path }) => basename(path) === "package-lock.json" && !path.startsWith("examples/"),
        )
        .flatMap((lockFile) => {
          const path = join(dirname(lockFile.path), ".npmrc");
          const lines = files.find((file) => file.path === path)?.text.split("\n") ?? [];
          return ["save-exact=true", "omit-lockfile-registry-resolved=true"]
            .filter((line) => !lines.includes(line))
            .map((line) => `${path}: lacks ${line}`);
        }),
    example: [{ path: "package-lock.json", text: "{}" }],
  },
  {
    name: "install scripts of dependencies are allowed or denied by name",
    reason: "npm 12 silently skips unlisted scripts, so a package may lack its binary",
    broken: (files) => {
      const textOf = (name: string) => files.find(({ path }) => path === name)?.text ?? "{}";
      const { allowScripts = {} } = JSON.parse(textOf("package.json"));
      const { packages = {} } = JSON.parse(textOf("package-lock.json"));
      return Object.keys(packages)
        .filter((path) => packages[path].hasInstallScript)
        .map((path) => path.replace(/^.*node_modules\//, ""))
        .filter((name) => allowScripts[name] === undefined);
    },
    example: [
      {
        path: "package-lock.json",
        text: '{"packages": {"node_modules/x": {"hasInstallScript": true}}}',
      },
    ],
  },
];

describeRules("house rules", RULES);
