import { beforeEach, describe, it, type Mock } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import type { Service } from "../call/call.ts";
import { WriteInDoubt } from "../call/write-in-doubt.ts";
import { DEFINITION_TTL_MS, REFRESH_RETRY_MS, REFRESH_TIMEOUT_MS } from "../limits.ts";
import type { Problem } from "../problem.ts";
import { ensureDefinition, forgetDefinitions } from "./ensure-definition.ts";

const UNAVAILABLE = {
  code: "redis_unavailable",
  status: 503,
  retryable: true,
  detail: "",
} as const;
const CONFLICT = { code: "board_differs", status: 409, retryable: false, detail: "" } as const;

let warn: Mock;
beforeEach(() => {
  warn = spyOnLog("warn");
});

function board() {
  const state = { nowMs: 0, putError: undefined as Problem | undefined, puts: [] as unknown[] };
  const service = {
    url: `${Math.random()}`,
    deadlineMs: 10_000,
    clock: () => state.nowMs,
  } as Service;
  const resource = {
    route: "PUT /leaderboard/boards/{board}",
    path: { board: "arena" },
    definition: {},
  } as const;
  const dispatch = ensureDefinition(service, resource, async (route, { deadlineMs }) => {
    if (route !== resource.route) return { data: "top" };
    state.puts.push(deadlineMs);
    return state.putError ? { error: state.putError } : { data: {} };
  });
  return { state, service, top: () => dispatch("GET /leaderboard/boards/{board}/top", {}) };
}

describe("a definition that cannot be stored", () => {
  it("fails the first call", async ({ expect }) => {
    const { state, top } = board();
    state.putError = UNAVAILABLE;
    expect(await top()).toMatchObject({ error: { ...UNAVAILABLE, outcome: "not_applied" } });
  });

  it("does not fail a later call, and is refreshed again after a pause", async ({ expect }) => {
    const { state, top } = board();
    await top();
    state.putError = UNAVAILABLE;
    state.nowMs += DEFINITION_TTL_MS;
    expect(await Promise.all([top(), top()])).toEqual([{ data: "top" }, { data: "top" }]);
    expect(state.puts).toEqual([undefined, REFRESH_TIMEOUT_MS]);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('board "arena"'));
    state.nowMs += REFRESH_RETRY_MS;
    await top();
    expect(state.puts).toHaveLength(3);
  });

  it("fails every call once a refresh has found a conflict", async ({ expect }) => {
    const { state, top } = board();
    await top();
    state.putError = CONFLICT;
    state.nowMs += DEFINITION_TTL_MS;
    expect([await top(), await top()]).toMatchObject([{ error: CONFLICT }, { error: CONFLICT }]);
  });
});

describe("a write that is sent again after its definition was stored", () => {
  const MISSING = { code: "no_such_board", status: 404, retryable: false, detail: "" } as const;

  it("keeps its caller's `WriteInDoubt`, which the PUT does not get", async ({ expect }) => {
    const writeInDoubt = new WriteInDoubt();
    const calls: string[] = [];
    const service = { url: `${Math.random()}`, clock: () => 0 } as Service;
    const resource = {
      route: "PUT /leaderboard/boards/{board}",
      path: {},
      definition: {},
    } as const;
    const dispatch = ensureDefinition(service, resource, async (route, input) => {
      calls.push(`${route} ${input.writeInDoubt === writeInDoubt}`);
      return route === resource.route ? { data: {} } : { error: MISSING };
    });
    await dispatch("POST /leaderboard/boards/{board}/scores", { writeInDoubt });
    expect(calls).toEqual([
      "PUT /leaderboard/boards/{board} false",
      "POST /leaderboard/boards/{board}/scores true",
      "PUT /leaderboard/boards/{board} false",
      "POST /leaderboard/boards/{board}/scores true",
    ]);
  });
});

it("stores a forgotten definition again, even if another key deleted its resource", async ({
  expect,
}) => {
  const { state, service, top } = board();
  await top();
  forgetDefinitions(service, { board: "aren" });
  forgetDefinitions({ ...service, tenant: "other" }, { board: "arena" });
  await top();
  expect(state.puts).toHaveLength(1);
  forgetDefinitions({ ...service, key: "admin" }, { board: "arena" });
  await top();
  expect(state.puts).toHaveLength(2);
});
