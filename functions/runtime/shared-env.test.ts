import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { readConfig } from "../../shared/config/config.ts";
import { inOtherIsolate } from "../../shared/testing/other-isolate.ts";
import { createObjectLookup } from "./durable-object-call.ts";
import { perEnv, RECENT_ENVS_MAX, sharedEnv } from "./shared-env.ts";

const ROOT = join(import.meta.dirname, "../..");

/** The names that the configuration reads, including the numbered parts of lists. */
function namesRead(): string[] {
  const names: string[] = [];
  const env = new Proxy({}, { get: (_, name) => void names.push(String(name)) });
  readConfig(env);
  createObjectLookup(env);
  return names;
}

/** The names that the Worker's source looks up anywhere else, whether as a setting or as a namespace. */
function namesInSource(): string[] {
  const lookup =
    /(?:\benv[ )}]{0,2}(?:, "|\["|\??\.)|binding: "|(?:objectBinding(?:<.{1,80}>)?|partNames)\(")([A-Z][A-Z\d_]+)\b/g;
  return globSync("{functions,shared/config}/**/*.ts", { cwd: ROOT })
    .filter((path) => !/\btest\b|\bconsole\b/.test(path))
    .flatMap((path) => readFileSync(join(ROOT, path), "utf8").split("\n"))
    .filter((line) => !/^ *(?:\/\/|\/?\*)/.test(line))
    .flatMap((line) => [...line.matchAll(lookup)].map(([, name = ""]) => name));
}

describe("`sharedEnv`", () => {
  it("keeps and compares every name that the Worker reads", ({ expect }) => {
    const names = [...new Set([...namesRead(), ...namesInSource()])];
    expect(names).toEqual(expect.arrayContaining(["API_KEYS_16", "LOCATION_HINT", "LOCK_SERVER"]));
    const isLost = (name: string) =>
      ["a", "b"].some((value) => Reflect.get(sharedEnv({ [name]: value }), name) !== value);
    expect(names.filter(isLost)).toEqual([]);
  });

  it("retains nothing that the app adds", ({ expect }) => {
    expect(sharedEnv(inOtherIsolate({ USER: "ann" }))).not.toHaveProperty("USER");
  });

  it("ignores an inherited or non-enumerable setting, as a spread does", ({ expect }) => {
    const hidden = Object.defineProperty({}, "INSTANCE", { value: "prod" });
    for (const env of [Object.create({ INSTANCE: "prod" }), hidden])
      expect(readConfig({ ...sharedEnv(env) }).instance).toBe("main");
  });

  it.for(["LOCK_SERVER", "LOCATION_HINT", "SESSION_ORIGINS_2"])(
    "shows an inherited %s only to code that reads it directly",
    (name, { expect }) => {
      const own = { [name]: "value" };
      expect({ ...sharedEnv(own) }).toEqual(own);
      const copy = sharedEnv(Object.create(own));
      expect([Reflect.get(copy, name), { ...copy }]).toEqual(["value", {}]);
    },
  );

  it("compares a JSON setting by its contents", ({ expect }) => {
    const withSecret = (k1: string) => sharedEnv({ SESSION_SECRETS: { k1 } });
    expect(withSecret("a")).toBe(withSecret("a"));
    expect(withSecret("a")).not.toBe(withSecret("b"));
  });

  it("forgets the least recently used contents, but never an object that is reused", ({
    expect,
  }) => {
    const [idle, busy] = [inOtherIsolate({}), inOtherIsolate({})];
    const [sharedIdle, sharedBusy] = [sharedEnv(idle), sharedEnv(busy)];
    for (let others = 0; others < RECENT_ENVS_MAX; others += 1) {
      sharedEnv(inOtherIsolate({}));
      expect(sharedEnv({ ...busy })).toBe(sharedBusy);
    }
    expect(sharedEnv({ ...idle })).not.toBe(sharedIdle);
    expect(sharedEnv(idle)).toBe(sharedIdle);
  });
});

it("`perEnv` sees a setting that the app assigns after other state was created", ({ expect }) => {
  const env = inOtherIsolate({});
  sharedEnv(env);
  Object.assign(env, { SESSION_SECRETS: "late" });
  expect(perEnv((copy) => copy)(env)).toHaveProperty("SESSION_SECRETS", "late");
});
