import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, describe, it } from "vitest";
import { builtInGenerator, GeneratorProcess } from "../runner/generators/built-in.ts";
import type { RunHooks } from "../runner/generators/generator.ts";

const waiting: ServerResponse[] = [];
const server = createServer(({ url, headers }, response) => {
  if (url === "/hang") server.emit("hang");
  else if (url === "/redirect") response.writeHead(302, { location: "/echo" }).end();
  else if (url === "/agent") response.end(headers["user-agent"]);
  else if (url === "/reset") response.destroy();
  else if (url !== "/together") {
    response.writeHead(404, { ETag: "1", "set-cookie": ["a=1", "b=2"] });
    response.end(`é ${headers["x-sent"]} ${headers.cookie}`);
  } else if (waiting.push(response) === 3) for (const one of waiting.splice(0)) one.end();
});
await once(server.listen(0, "127.0.0.1"), "listening");
const URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const generator = new GeneratorProcess();
afterAll(() => {
  generator.close();
  server.close().closeAllConnections();
});

let scripts = 0;

function writeScript(body: string, { head = "", scenario = {}, options = {} } = {}): string {
  const load = { executor: "per-vu-iterations", vus: 1, iterations: 1, maxDuration: "1m" };
  const allOptions = {
    scenarios: { load: { ...load, exec: "run", ...scenario } },
    setupTimeout: "1m",
    teardownTimeout: "1m",
    ...options,
  };
  scripts += 1;
  const path = join(generator.folder, `script-${scripts}.ts`);
  writeFileSync(
    path,
    `import { check, sleep } from "k6";
    import exec from "k6/execution";
    import http from "k6/http";
    ${head}
    export const options = ${JSON.stringify(allOptions)};
    const params = (more?: object) =>
      ({ headers: { "X-Sent": "s" }, timeout: "1m", responseType: "text", jar: new http.CookieJar(), ...more });
    const get = (path: string, more?: object) => http.request("GET", __ENV.URL + path, null, params(more));
    let calls = 0;
    export function setup() { calls += 10; return { from: "setup" }; }
    export function run(data) { calls += 1; ${body} }
    export function teardown() { if (calls > 0) throw new Error("teardown sees the state of a user"); }`,
  );
  return path;
}

const printedBy = async (path: string, hooks: RunHooks = {}) =>
  (await generator.run({ path, env: { URL } }, hooks)).notes.toSorted();

describe("the settings of a script that runs without the lab", () => {
  const settingsPath = join(import.meta.dirname, "../journeys/lib/settings.ts");
  const path = writeScript(
    `const open = globalThis.open;
    globalThis.open = () => '{"url":"http://127.0.0.1:1","key":"local"}';
    try { const { url, key, isRemote } = readSettings(); console.log([url, key, isRemote].join(" ")); }
    catch (error) { console.log(error.message); }
    globalThis.open = open;`,
    { head: `import { readSettings } from ${JSON.stringify(settingsPath)};` },
  );

  it.for([
    [undefined, undefined, "http://127.0.0.1:1 local false"],
    ["http://localhost:1/", undefined, "http://127.0.0.1:1 local false"],
    ["http://localhost:2", "k", "http://localhost:2 k false"],
    ["https://localhost.example/", "k", "https://localhost.example k true"],
    ["https://kv.example", "", "KV_LAB_URL needs KV_LAB_KEY"],
    ["http://localhost:2", undefined, "KV_LAB_URL needs KV_LAB_KEY"],
    ["", "k", "KV_LAB_URL is empty"],
  ] as const)("follow from the URL %s and the key %s", async ([url, key, text], { expect }) => {
    const { notes } = await generator.run({ path, env: { KV_LAB_URL: url, KV_LAB_KEY: key } });
    expect(notes.join()).toContain(text);
  });
});

describe("a script's client", () => {
  const clientPath = join(import.meta.dirname, "../journeys/lib/client.ts");

  it.for([
    ["in an ordinary local load", false, false, []],
    ["in the held overload", false, true, [429, 503, 504]],
    ["against a deployment", true, false, [429, 503, 504]],
  ] as const)(
    "knows which statuses leave a write's outcome open %s",
    async ([, isRemote, expectsRejections, statuses], { expect }) => {
      const service = { isRemote, task: { kind: "load", load: { expectsRejections } } };
      const path = writeScript(
        `const { isUnknown } = createClient(${JSON.stringify(service)});
        console.log("open: " + [200, 412, 429, 500, 503, 504].filter((status) => isUnknown({ status })));`,
        { head: `import { createClient } from ${JSON.stringify(clientPath)};` },
      );
      expect(await printedBy(path)).toEqual([`open: ${statuses}`]);
    },
  );
});

describe("the built-in generator", () => {
  it("runs users concurrently, each with its own module variables, which no later job sees", async ({
    expect,
  }) => {
    const path = writeScript(
      'get("/together"); console.log([exec.vu.idInTest, calls, data.from].join(" "));',
      { scenario: { vus: 3, iterations: 2 } },
    );
    const expected = [1, 2, 3].flatMap((user) => [`${user} 1 setup`, `${user} 2 setup`]);
    const pids = new Set<number>();
    for (const _ of [1, 2])
      expect(await printedBy(path, { onStart: (pid) => pids.add(pid) })).toEqual(expected);
    expect(pids.size).toBe(1);
  });

  it("evaluates the modules that a script imports only once", async ({ expect }) => {
    writeFileSync(join(generator.folder, "imported.ts"), 'console.log("evaluated");');
    const path = writeScript("", { head: 'import "./imported.ts";' });
    expect([await printedBy(path), await printedBy(path)]).toEqual([["evaluated"], []]);
  });

  it("sends a User-Agent", async ({ expect }) => {
    const [agent] = await printedBy(writeScript('console.log(get("/agent").body);'));
    expect(agent).toMatch(/^edge-kv-patterns-lab\/\d/);
  });

  it("passes its process on to the next session, up to a limit, or shares it", async ({
    expect,
    onTestFinished,
  }) => {
    const { open, close } = builtInGenerator();
    onTestFinished(close);
    const script = {
      journey: { path: writeScript("") },
      target: { url: URL, key: "k" },
      runId: "r",
      seed: 1,
    };
    const pids: number[] = [];
    for (let session = 0; session < 13; session += 1) {
      const tasks = open(script);
      await tasks.run({ kind: "setup", obtained: [] }, { onStart: (pid) => pids.push(pid) });
      tasks.close();
    }
    expect(pids.map((pid) => pid === pids[0])).toEqual([...Array(12).fill(true), false]);

    for (const tasks of [1, 2].map(() => open({ ...script, sharesProcess: true }))) {
      await tasks.run({ kind: "setup", obtained: [] }, { onStart: (pid) => pids.push(pid) });
      tasks.close();
    }
    expect(new Set(pids.slice(12)).size).toBe(1);
  });

  it("divides shared iterations among the users", async ({ expect }) => {
    const scenario = { executor: "shared-iterations", vus: 3, iterations: 5 };
    const path = writeScript("console.log(exec.scenario.iterationInTest);", { scenario });
    expect(await printedBy(path)).toEqual(["0", "1", "2", "3", "4"]);
  });

  it("returns responses in k6's form, and neither stores cookies nor follows redirects", async ({
    expect,
  }) => {
    const path = writeScript(`get("/echo");
      const [echo, redirect] = http.batch(["/echo", "/redirect"].map((path) =>
        ({ method: "GET", url: __ENV.URL + path, body: null, params: params() })));
      const { status, error_code, body, headers, timings } = echo;
      console.log([status, error_code, body, headers.Etag, headers["Set-Cookie"], timings.duration > 0, redirect.status].join("|"));`);
    expect(await printedBy(path)).toEqual(["404|1404|é s undefined|1|a=1, b=2|true|302"]);
  });

  it("gives a failed request the status 0 and an error code", async ({ expect }) => {
    const path = writeScript(`for (const one of [get("/hang", { timeout: "20ms" }), get("/reset")])
      console.log(one.status + " " + one.error_code);`);
    expect(await printedBy(path)).toEqual(["0 1000", "0 1050"]);
  });

  it("rejects what the journeys do not use under k6", async ({ expect }) => {
    const attempts = {
      "http.get(__ENV.URL)": "does not support http.get",
      'get("/echo").json()': "does not support response.json",
      'get("/echo", { tags: {} })': "does not support the request parameter tags",
      'get("/echo", { jar: undefined })': "does not support a request without a new cookie jar",
      "exec.vu.tags": "does not support exec.vu.tags",
      'console.error("")': "does not support console.error",
      "process.env": "process is not defined",
      "new Intl.ListFormat()": "Intl is not defined",
    };
    const body = Object.keys(attempts)
      .map((code, at) => `try { ${code} } catch (error) { console.log("${at} " + error.message) }`)
      .join("\n");
    expect(await printedBy(writeScript(body))).toEqual(
      Object.values(attempts).map((message) => expect.stringContaining(message)),
    );
  });

  it.for([
    ["", { head: 'import "node:fs";' }, "does not support the module node:fs"],
    ["", { options: { noConnectionReuse: true } }, /does not support .*noConnectionReuse/],
    [
      "check(null, { a: () => false });",
      { options: { thresholds: { checks: ["rate==1"] } } },
      "Failed checks: 1",
    ],
    ["sleep(60);", { scenario: { maxDuration: "10ms" } }, "did not end within 10ms"],
  ] as const)("fails the job: %s %j", async ([body, parts, message], { expect }) => {
    await expect(printedBy(writeScript(body, parts))).rejects.toThrow(message);
  });

  it("stops a job when aborted, and can still run the next one", async ({ expect }) => {
    const abort = new AbortController();
    server.once("hang", () => abort.abort());
    const hanging = printedBy(writeScript('get("/hang");'), { signal: abort.signal });
    await expect(hanging).rejects.toThrow("exited before the load was complete");
    expect(await printedBy(writeScript('console.log("next");'))).toEqual(["next"]);
  });
});
