import { describe, it } from "vitest";
import {
  deploy,
  REQUIRED_SECRETS,
  secretListCommand,
  secretsFile,
} from "../deploy/test/fixture.ts";
import { readSecretsFile } from "./secrets-file.ts";

const SHA256 = "26ecdbf1331f4456e7aaf5c28a1917234a6c7745e447196c7147b1322a5a6702";
const SECRETS = {
  UPSTASH_REDIS_REST_URL: "https://eu1-redis-12345.example.invalid",
  UPSTASH_REDIS_REST_TOKEN: "AXyzAAIjcDEabcdef0123456789",
  DATABASE_URL: "postgresql://owner:npg_hush12@ep-blue-12345.example.invalid/neondb",
  API_KEYS: JSON.stringify([{ id: "first", sha256: SHA256, tenant: "main", scopes: ["read"] }]),
  SESSION_SECRETS: JSON.stringify({ k1: "0123456789abcdef0123456789abcdef" }),
};

/** Formats the lines of a `.env` file, with each value in the given quotes. */
const lines = (secrets: Readonly<Record<string, string>>, quote = "") =>
  Object.entries(secrets).map(([name, value]) => `${name}=${quote}${value}${quote}`);

const utf16 = (text: string) => Buffer.from(`\uFEFF${text}`, "utf16le");

/** A deployment whose databases respond. */
const deployFile = (
  content: string | Uint8Array,
  environment: Readonly<Record<string, string>> = {},
) =>
  deploy({
    secretList: secretListCommand(REQUIRED_SECRETS),
    argv: ["--secrets-file", secretsFile(content)],
    environment,
    network: "databases answer",
  });

describe("a secrets file", () => {
  it.for([
    ["plain lines", lines(SECRETS).join("\n")],
    ["single quotes", lines(SECRETS, "'").join("\n")],
    ["double quotes around JSON", lines(SECRETS, '"').join("\n")],
    [
      "lines of a shell",
      lines(SECRETS, "'")
        .map((line) => `export ${line}`)
        .join("\n"),
    ],
    ["a byte-order mark", `\uFEFF${lines(SECRETS).join("\n")}`],
    ["lines that end as on Windows", lines(SECRETS).join("\r\n")],
    ["UTF-16, as PowerShell writes it", utf16(lines(SECRETS).join("\r\n"))],
    ["JSON", JSON.stringify(SECRETS)],
    ["JSON after a byte-order mark", `\uFEFF${JSON.stringify(SECRETS)}`],
    [
      "JSON with lists and objects",
      JSON.stringify({ ...SECRETS, API_KEYS: JSON.parse(SECRETS.API_KEYS), NOT_USED: null }),
    ],
  ] as const)("is read as intended: %s", async ([, content], { expect }) => {
    expect((await readSecretsFile(secretsFile(content))).values).toEqual(SECRETS);
  });

  it.for([
    ["", "contains no secrets"],
    [
      '{"API_KEYS": "[]",}',
      "is not valid JSON at line 1, column 19: expected double-quoted property name",
    ],
    [Buffer.from("TOKEN=a\nNAME=Zo\xeb", "latin1"), "is not UTF-8 text"],
    ['{"TOKEN":12345678901234567891}', "the number in TOKEN would lose digits"],
    [Buffer.from("TOKEN=a", "utf16le"), "Save it as UTF-8"],
  ] as const)("is rejected if it looks like %j", async ([content, expected], { expect }) => {
    await expect(readSecretsFile(secretsFile(content))).rejects.toThrow(expected);
  });

  it.for([
    ["CORS_ORIGINS＝hush", 'it contains the character "＝" (U+FF1D)'],
    ["CORS\u200B_ORIGINS=hush", "(U+200B)"],
    ["CORS_ORIGINS hush", "write NAME=value"],
    ["CORS_ORIGINS:hush", "write NAME=value"],
    ["set CORS_ORIGINS=hush", "write NAME=value"],
    ['"CORS_ORIGINS"="hush"', "write NAME=value"],
    ["hush", "write NAME=value"],
  ] as const)(
    "is rejected for the line %j, without printing the line",
    async ([line, expected], { expect }) => {
      const path = secretsFile(`A='two\r\nlines' # comment\r\n\r\n${line}\r\nB=1\r\n`);
      const message = await readSecretsFile(path).then(() => "accepted", String);
      expect(message).toContain("line 4, cannot be read");
      expect(message).toContain(expected);
      expect(message).not.toContain("hush");
    },
  );

  it.for([
    ["A=1\nA=2", "A is set more than once"],
    ['{"A":"1","B":{"B":"}"},"\\u0041":"2"}', "A is set more than once"],
    ['{"A":"1","B":null}', "B is null, so it is not uploaded"],
    ["A=#1", "line 1: the value of A is cut off at the #"],
    ["A='1\nB=2", "line 1: the value of A starts with a quote"],
    ["A='1\nB=2'", "line 1: the value of A includes later lines"],
    ["A=1 # one\n// two", "line 2 is ignored as a comment"],
  ] as const)(
    "gets a note about the data that %j loses",
    async ([content, expected], { expect }) => {
      const { notes } = await readSecretsFile(secretsFile(content));
      expect(notes.slice(1)).toEqual([expect.stringContaining(expected)]);
    },
  );
});

describe("npm run deploy -- --secrets-file", () => {
  it("uploads the file's value, even if the shell has a variable of the same name", async ({
    expect,
  }) => {
    const { code, uploaded, output, leftovers } = await deployFile(lines(SECRETS).join("\n"), {
      DATABASE_URL: "postgresql://me:pw@localhost/other",
      UPSTASH_REDIS_REST_TOKEN: "other",
      API_KEYS_2: "[]",
    });
    expect(JSON.parse(uploaded ?? output)).toEqual(SECRETS);
    expect([code, leftovers]).toEqual([0, []]);
  });

  it("uploads a $ verbatim, with a note where a shell would expand it", async ({ expect }) => {
    const secrets = {
      ...SECRETS,
      DATABASE_URL: "postgresql://owner:npg_hu$sh12@ep-blue.example.invalid/neondb",
      UPSTASH_REDIS_REST_TOKEN: `a\${HOME}b`,
    };
    const { uploaded, output } = await deployFile(lines(secrets).join("\n"), { sh12: "leaked" });
    expect(JSON.parse(uploaded ?? output)).toEqual(secrets);
    expect(output).toContain(`UPSTASH_REDIS_REST_TOKEN has a \${…}`);
    expect(output).not.toContain("DATABASE_URL has");
  });

  it("reports a value that is cut off at a #, and does not upload a broken one", async ({
    expect,
  }) => {
    const cut = { ...SECRETS, DATABASE_URL: "postgresql://owner:hush#1@db.example.invalid/app" };
    const { code, output, uploaded } = await deployFile(lines(cut).join("\n"));
    expect(output).toContain("line 3: the value of DATABASE_URL is cut off at the #");
    expect(output).toContain("DATABASE_URL is malformed");
    expect(output).toContain("correct it in the secrets file");
    expect(output).not.toContain("hush");
    expect([code, uploaded]).toEqual([1, null]);
  });

  it("uploads nothing while a name is misspelt, and suggests the right one", async ({ expect }) => {
    const secret = `whsec_${"hush".repeat(8)}`;
    const hook = {
      tenant: "main",
      topic: "a",
      group: "b",
      url: "https://example.invalid/",
      secret,
    };
    const { code, output, uploaded } = await deployFile(
      JSON.stringify({ ...SECRETS, cors_origin: "*", WEBHOOKS_2: [{ ...hook, perkey: 1 }] }),
    );
    expect(output).toContain(
      "does not read a secret named cors_origin. Did you mean CORS_ORIGINS?",
    );
    expect(output).toMatch(/WEBHOOKS_2\.0 is malformed: the field "perkey" is unknown/);
    expect(output).toContain("2 problems to fix");
    expect([code, uploaded]).toEqual([1, null]);
  });

  it("uploads unknown names with a warning, including a likely typo that Cloudflare already has", async ({
    expect,
  }) => {
    const secrets = { ...SECRETS, SENTRY_DSN: "a", SESSION_SECRET: "b", WEBHOOK: "c" };
    const { output, uploaded } = await deploy({
      secretList: secretListCommand(["WEBHOOK"]),
      argv: ["--secrets-file", secretsFile(JSON.stringify(secrets))],
      network: "databases answer",
    });
    expect(JSON.parse(uploaded ?? output)).toEqual(secrets);
    expect(output).toContain("The Worker does not read a secret named SENTRY_DSN.\n");
    expect(output).toContain(
      "The Worker does not read a secret named WEBHOOK. Did you mean WEBHOOKS?",
    );
  });
});
