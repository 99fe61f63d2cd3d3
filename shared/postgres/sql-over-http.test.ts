import { neon, neonConfig, types } from "@neondatabase/serverless";
import { beforeEach, describe, it, onTestFinished, vi } from "vitest";
import { sqlOverHttp } from "./sql-over-http.ts";

/** The OID of the type `integer`. */
const INTEGER = 23;
const SELECT = { text: "SELECT 1 AS one", parameters: [] };
const RESULT = { fields: [{ name: "one", dataTypeID: INTEGER }], rows: [["1"]] };
const LOCAL = "postgres://user:password@127.0.0.1:7426/db";
const REMOTE = "postgres://user:password@ep.eu.neon.example/db";

/** The URL of each request. No request leaves the process. */
let requested: string[];

beforeEach(() => {
  // Other test files in this process change the settings too.
  const { fetchEndpoint, fetchFunction } = neonConfig;
  neonConfig.fetchEndpoint = neonConfig.defaults.fetchEndpoint;
  requested = [];
  const fetch = vi.spyOn(globalThis, "fetch").mockImplementation(async (url) => {
    requested.push(String(url));
    return Response.json({ ...RESULT, results: [RESULT, RESULT] });
  });
  return () => {
    fetch.mockRestore();
    Object.assign(neonConfig, { fetchEndpoint, fetchFunction });
  };
});

it.for([
  ["stack:7426/db?application_name=plain-http", "http://stack:7426/sql"],
  ["localhost:7426/db", "http://localhost:7426/sql"],
  ["[::1]:7426/db", "http://[::1]:7426/sql"],
  ["ep.eu.neon.example:7426/db", "https://api.eu.neon.example/sql"],
  ["ep.eu.neon.example:443/db?sslmode=disable", "https://api.eu.neon.example/sql"],
])("sends a query for %s to %s", async ([address, url], { expect }) => {
  await sqlOverHttp(`postgres://user:password@${address}`)([SELECT], null);
  expect(requested).toEqual([url]);
});

it("passes the signal on, and makes a batch read-only", async ({ expect }) => {
  const { signal } = new AbortController();
  await sqlOverHttp(REMOTE)([SELECT], signal);
  await sqlOverHttp(REMOTE)([SELECT, SELECT], signal);
  const [lone, batch] = vi.mocked(fetch).mock.calls.map(([, init]) => init);
  expect(lone?.signal).toBe(signal);
  expect(batch?.signal).toBe(signal);
  expect(batch?.headers).toMatchObject({ "Neon-Batch-Read-Only": "true" });
});

describe("an app that uses the driver too", () => {
  it.for([
    [LOCAL, "http://127.0.0.1:7426/sql"],
    [REMOTE, "https://api.eu.neon.example/sql"],
  ] as const)("keeps its settings, which do not affect %s", async ([address, url], { expect }) => {
    const own = {
      fetchEndpoint: "https://proxy.example/sql",
      fetchFunction: vi.fn(async (_url: string) => Response.json(RESULT)),
    };
    Object.assign(neonConfig, own);
    const parseInteger = types.getTypeParser(INTEGER);
    onTestFinished(() => types.setTypeParser(INTEGER, parseInteger));
    types.setTypeParser(INTEGER, BigInt);

    const run = sqlOverHttp(address);
    const results = await Promise.all([
      run([SELECT], null),
      neon(address).query(SELECT.text),
      run([SELECT, SELECT], null),
    ]);
    expect(results).toEqual([
      { kind: "rows", rows: [[{ one: "1" }]] },
      [{ one: 1n }],
      { kind: "rows", rows: [[{ one: "1" }], [{ one: "1" }]] },
    ]);
    expect(requested).toEqual([url, url]);
    expect(own.fetchFunction.mock.calls.map(([to]) => to)).toEqual([own.fetchEndpoint]);
    expect([neonConfig.fetchEndpoint, neonConfig.fetchFunction]).toEqual(Object.values(own));
  });

  it("reaches the local stack without settings, after the library's first statement", async ({
    expect,
  }) => {
    await sqlOverHttp(LOCAL)([SELECT], null);
    await neon(LOCAL).query(SELECT.text);
    await neon(REMOTE).query(SELECT.text);
    expect(requested.slice(1)).toEqual([
      "http://127.0.0.1:7426/sql",
      "https://api.eu.neon.example/sql",
    ]);
  });

  it("keeps the driver's default endpoint in a deployment", async ({ expect }) => {
    await sqlOverHttp(REMOTE)([SELECT], null);
    expect(neonConfig.fetchEndpoint).toBe(neonConfig.defaults.fetchEndpoint);
  });
});
