import { it } from "vitest";
import type { Service } from "../../call/call.ts";
import type { Dispatch } from "../../methods/invoke.ts";
import { groupDispatcher } from "./topic-definition.ts";

it("an empty definition creates its group on an older service, which rejects `ifAbsent`", async ({
  expect,
}) => {
  const puts: unknown[] = [];
  let exists = false;
  const failure = (code: string, status: number) => ({
    error: { code, status, retryable: false, detail: "" },
  });
  const olderService: Dispatch = async (route, { query }) => {
    if (!route.startsWith("PUT")) return exists ? { data: "group" } : failure("no_such_group", 404);
    puts.push(query);
    if (query && "ifAbsent" in query) return failure("bad_query", 400);
    exists = true;
    return { data: {} };
  };
  const dispatch = groupDispatcher(
    { clock: () => 0 } as Service,
    olderService,
    { topic: "t", group: "g" },
    {},
  );
  const result = await dispatch("GET /line-streams/topics/{topic}/groups/{group}", {});
  expect([result, puts]).toEqual([{ data: "group" }, [{ ifAbsent: "true" }, undefined]]);
});
