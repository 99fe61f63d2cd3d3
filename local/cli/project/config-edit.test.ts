import { describe, it } from "vitest";
import { type ConfigEdit, diffLines, editConfig } from "./config-edit.ts";

const VARIABLE = { path: ["vars", "B"], value: "b" };
const MIGRATION: ConfigEdit = { path: ["migrations"], value: { tag: "v2" }, isItem: true };
const RULE: ConfigEdit = { path: ["assets", "rules"], value: "/b", isItem: true };
const STRATEGY = { path: ["objects", "strategy"], value: { mode: "now" } };

/** In each text, « and » enclose what the edit inserts. */
function versions(marked: string) {
  return { before: marked.replace(/«[^»]*»/g, ""), after: marked.replace(/[«»]/g, "") };
}

describe("an edit only inserts text", () => {
  it.for<[ConfigEdit, string]>([
    [VARIABLE, "[vars]\nA = 'a' # why«\nB = \"b\"»\n\n# next\n[dev]\n"],
    [VARIABLE, '[vars] # empty«\nB = "b"»'],
    [VARIABLE, 'vars = { A = 1«, B = "b"» }\n'],
    [VARIABLE, 'vars.A = 1«\nvars.B = "b"»\n[dev]\n'],
    [VARIABLE, '\uFEFF# [vars]\r\nname = "a"\r\n«\r\n[vars]\r\nB = "b"\r\n»'],
    [VARIABLE, '[env.x.vars]\nA = """\n[vars]\n"""\n«\n[vars]\nB = "b"\n»'],
    [{ path: ["main"], value: "a.js" }, '«main = "a.js"\n»[dev]\n'],
    [MIGRATION, '[[migrations]]\ntag = "v1"«\n\n[[migrations]]\ntag = "v2"»\n\n# next\n[dev]\n'],
    [MIGRATION, 'migrations = [\n  { tag = "v1" }, # first«\n  { tag = "v2" },»\n]\n'],
    [RULE, '[assets]\nrules = ["/a"«, "/b"»]\n'],
    [STRATEGY, '[[objects.bindings]]\nname = "A"«\n\n[objects.strategy]\nmode = "now"»\n'],
  ])("in TOML: %j, %j", ([edit, marked], { expect }) => {
    const { before, after } = versions(marked);
    expect(editConfig({ path: "wrangler.toml", text: before }, [edit])).toBe(after);
  });

  it.for<[ConfigEdit, string]>([
    [
      VARIABLE,
      '{\n\t"name": "a"«,» // why«\n\t"vars": {\n\t\t"B": "b"\n\t}»\n\t/* "vars": {} */\n}\n',
    ],
    [VARIABLE, '{\r\n  "vars": {\r\n    "A": "//",«\r\n    "B": "b",»\r\n  },\r\n}'],
    [VARIABLE, '{\n  "vars": {«\n    "B": "b"»\n    // none\n  }\n}'],
    [VARIABLE, '{"name":"a"«, "vars": { "B": "b" }»}'],
    [MIGRATION, '{\n  "migrations": [\n    { "tag": "v1" }«,\n    { "tag": "v2" }»\n  ]\n}'],
    [RULE, '\uFEFF{ "assets": { "rules": [«"/b"»] } }'],
  ])("in JSONC: %j, %j", ([edit, marked], { expect }) => {
    const { before, after } = versions(marked);
    expect(editConfig({ path: "wrangler.jsonc", text: before }, [edit])).toBe(after);
  });
});

it.for([
  ["wrangler.toml", 'vars = "text"'],
  ["wrangler.json", '{ "vars": [] }'],
  ["wrangler.json", '{ "vars": {}, "vars": {} }'],
] as const)("makes no edit that would damage %s", ([path, text], { expect }) => {
  expect(editConfig({ path, text }, [VARIABLE])).toBe(null);
});

it.for([
  ["a.toml", '[vars]\nTOKEN = "hunter2"\n', '@@ line 3\n+B = "b"'],
  [
    "a.toml",
    "vars = { TOKEN = 'hunter2', PIN = 1234 } # was hunter1\n",
    '@@ line 1\n-vars = { TOKEN = …, PIN = … } …\n+vars = { TOKEN = …, PIN = …, B = "b" } …',
  ],
  [
    "a.jsonc",
    '{ "vars": {\n  "TOKEN": "hun\\"ter2" // was hunter1\n} }',
    '@@ line 2\n-  "TOKEN": … …\n+  "TOKEN": …, …\n+  "B": "b"',
  ],
  [
    "a.json",
    '{"vars":{"A":"b"},"id":"hunter2"}',
    '@@ line 1\n-{"vars":{"A":…},"id":…}\n+{"vars":{"A":…, "B": "b"},"id":…}',
  ],
] as const)(
  "shows none of the user's values in a diff of %s: %j",
  ([path, text, diff], { expect }) => {
    const after = editConfig({ path, text }, [VARIABLE]) ?? "";
    expect(diffLines({ before: text, after }).join("\n")).toBe(diff);
  },
);

it("shows none of the values that a rewritten script keeps", ({ expect }) => {
  const script = (prefix: string) =>
    `{"deploy": "A=hunter2 build && ${prefix}wrangler deploy --var \\"B:hunter2\\" --key hunter2"}`;
  const [, removed, added] = diffLines({ before: script(""), after: script("doctor -- ") });
  expect(removed).not.toContain("hunter2");
  expect(added).toBe('+{"deploy": "… build && doctor -- wrangler deploy --var \\"…\\" --key …"}');
});
