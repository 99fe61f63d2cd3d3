import { neon, neonConfig } from "@neondatabase/serverless";
import { it, onTestFinished } from "vitest";
import { requestOf, sqlEndpointOf } from "./sql-over-http.ts";

it.for([
  ["stack:7426/db?application_name=plain-http", "http://stack:7426/sql"],
  ["localhost:7426/db", "http://localhost:7426/sql"],
  ["[::1]:7426/db", "http://[::1]:7426/sql"],
  ["ep.eu.neon.example:7426/db", "https://api.eu.neon.example/sql"],
  ["ep.eu.neon.example:443/db?sslmode=disable", "https://api.eu.neon.example/sql"],
])("addresses a query for %s to %s", ([address, url], { expect }) => {
  expect(sqlEndpointOf(`postgres://user:password@${address}`).url).toBe(url);
});

it("builds the same request as Neon's driver", async ({ expect }) => {
  const address = "postgres://ann:p%40ss@ep-1.eu.neon.example/db?application_name=shop";
  const parameters = [
    "ü'\"\\",
    "",
    7,
    1e21,
    false,
    null,
    [],
    ["x,y", 'q"', "\\", "NULL", "", "{}"],
  ];
  const { fetchEndpoint, fetchFunction } = neonConfig;
  onTestFinished(() => void Object.assign(neonConfig, { fetchEndpoint, fetchFunction }));
  // Other tests in this process replace it.
  neonConfig.fetchEndpoint = Reflect.get(neonConfig, "defaults").fetchEndpoint;
  const requests: object[] = [];
  neonConfig.fetchFunction = async (url: string, { headers, body }: RequestInit) => {
    requests.push({ url, headers, body });
    return Response.json({ fields: [], rows: [], results: [] });
  };

  const sql = neon(address);
  const query = () => sql.query("SELECT $1", parameters);
  await query();
  await sql.transaction([query(), query()], { readOnly: true });

  const endpoint = sqlEndpointOf(address);
  const statement = { text: "SELECT $1", parameters };
  expect(requests).toEqual([
    { ...endpoint, ...requestOf(endpoint, [statement]) },
    { ...endpoint, ...requestOf(endpoint, [statement, statement]) },
  ]);
});
