import { Redis } from "@upstash/redis";
import { afterAll, beforeAll, describe, it } from "vitest";
import { type Fixture, startFixture, TOKEN } from "./fixture.ts";
import { SEED, SUPPORTED_CALLS, UNSUPPORTED_CALLS } from "./sdk-calls.ts";

/** Pipelines do not have these methods. */
const OF_CLIENTS_ONLY = /^(createScript|exec|p?subscribe|search|vector)\b/;
/** With auto-pipelining, the SDK fails on this before anything is sent. */
const NOT_AUTO_PIPELINED = "bitfield";
/** With auto-pipelining the SDK decodes their result although there is an error, and throws a TypeError. */
const DECODED_IN_SPITE_OF_ERROR = ["hgetdel", "hgetex", "argrep", "arinfo", "arscan"];
/** Members of the SDK's objects that are not commands. */
const NOT_COMMANDS = [
  "constructor",
  "client",
  "opts",
  "enableTelemetry",
  "enableAutoPipelining",
  "addTelemetry",
  "autoPipeline",
  "autoPipelineExecutor",
  "multi",
  "pipeline",
  "use",
  "chain",
  "commands",
  "readYourWritesSyncToken",
  "commandOptions",
  "length",
  "multiExec",
];
const GROUPS_OF_METHODS = ["json", "functions", "search", "vector"];

type Form = "alone" | "auto-pipelined" | "pipeline" | "multi";

let fixture: Fixture;
let alone: Redis;
let autoPipelined: Redis;
let isRedis70: boolean;

beforeAll(async () => {
  fixture = await startFixture();
  const connection = { url: fixture.url, token: TOKEN, enableTelemetry: false };
  alone = new Redis({ ...connection, enableAutoPipelining: false });
  autoPipelined = new Redis(connection);
  isRedis70 = (await fixture.redis.info("server")).includes("redis_version:7.0.");
});
afterAll(() => fixture.stop());

describe("@upstash/redis, alone, auto-pipelined, in a pipeline and in a transaction", () => {
  it.for(SUPPORTED_CALLS)("%s works", async ([name, call, response], { expect }) => {
    for (const form of formsOf(name)) {
      await seed();
      expect(await send(call, form), form).toEqual(response);
    }
  });

  it.for(UNSUPPORTED_CALLS)(
    "%s fails with the expected error",
    async ([name, call, error], { expect }) => {
      await seed();
      if (!isRedis70) {
        // A newer Redis may have the command, and some commands fail unless their key exists.
        const setup = fixture.redis.pipeline();
        if (name.startsWith("ar")) setup.call("ARSET", "k", 0, "1");
        if (name.startsWith("json.")) setup.call("JSON.SET", "k", "$", '{"a":[1]}');
        await setup.exec();
        await send(call, "alone").catch((thrown) => expect(String(thrown)).toContain(error));
        return;
      }
      const errors = {
        alone: error,
        "auto-pipelined": DECODED_IN_SPITE_OF_ERROR.includes(name) ? TypeError : error,
        pipeline: error,
        multi: error.startsWith("ERR unknown subcommand")
          ? "EXECABORT Transaction discarded"
          : error,
      };
      for (const form of formsOf(name)) {
        await expect(send(call, form), form).rejects.toThrow(errors[form]);
      }
    },
  );

  it("has no method without a call in the tables", ({ expect }) => {
    const called = [...SUPPORTED_CALLS, ...UNSUPPORTED_CALLS].map(([name]) => name.split(" ")[0]);
    const ofPipelines = methodsOf(alone.pipeline());
    const methods = [...methodsOf(alone), ...ofPipelines];
    expect(methods.filter((name) => !called.includes(name))).toEqual([]);
    // The method that sends the pipeline.
    expect(ofPipelines.filter((name) => OF_CLIENTS_ONLY.test(name))).toEqual(["exec"]);
  });
});

function formsOf(name: string): readonly Form[] {
  if (OF_CLIENTS_ONLY.test(name)) return ["alone", "auto-pipelined"];
  if (name === NOT_AUTO_PIPELINED) return ["alone", "pipeline", "multi"];
  return ["alone", "auto-pipelined", "pipeline", "multi"];
}

async function send(call: (client: Redis) => unknown, form: Form): Promise<unknown> {
  if (form === "alone") return call(alone);
  if (form === "auto-pipelined") return call(autoPipelined);
  const pipeline = alone[form]();
  call(pipeline as unknown as Redis);
  return (await pipeline.exec<unknown[]>())[0];
}

/** Bypasses redis-http. */
async function seed(): Promise<void> {
  const pipeline = fixture.redis.pipeline().flushall();
  for (const [name = "", ...args] of SEED) pipeline.call(name, ...args);
  for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error;
}

function methodsOf(object: object): readonly string[] {
  const names: string[] = [];
  for (let at = object; at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    names.push(...Object.getOwnPropertyNames(at));
  }
  return names.flatMap((name) => {
    if (NOT_COMMANDS.includes(name)) return [];
    if (!GROUPS_OF_METHODS.includes(name)) return [name];
    return Object.keys(Reflect.get(object, name)).map((method) => `${name}.${method}`);
  });
}
