import { describe, expectTypeOf, it } from "vitest";
import type { Client, KvError } from "../index.ts";
import type { Invoke } from "../methods/invoke.ts";

it("types the code of a thrown error", () => {
  expectTypeOf<"out_of_range" | "no_answer" | "caller_denied">().toExtend<KvError["code"]>();
  expectTypeOf<"out_of_rang">().not.toExtend<KvError["code"] | KvError["problem"]["code"]>();
});

/** Never called: the compiler checks it. */
async function calls({ request }: Client) {
  const path = { board: "arena" };
  const read = await request("GET /leaderboard/boards/{board}/top", { path, query: { limit: 3 } });
  if (read.error === undefined)
    expectTypeOf(read.data.entries[0]?.member).toEqualTypeOf<string | undefined>();
  else if (read.error.code === "no_such_board") expectTypeOf(read.error.detail).toBeString();
  await request("GET /health/live");
  // @ts-expect-error: there is no such path
  await request("GET /leaderboard/boards/{board}/bottom", { path });
  // @ts-expect-error: a value of the path is missing
  await request("GET /leaderboard/boards/{board}/top");
  // @ts-expect-error: the path has no such part
  await request("GET /leaderboard/boards/{board}/top", { path: { bord: "arena" } });
  // @ts-expect-error: there is no such parameter
  await request("GET /leaderboard/boards/{board}/top", { path, query: { limits: 3 } });
  const submit = "POST /leaderboard/boards/{board}/scores";
  await request(submit, { path, body: { member: "ann", score: 1 }, idempotencyKey: "match-1" });
  // @ts-expect-error: the body has no such field, although all that it must have is there
  await request(submit, { path, body: { member: "ann", score: 1, metdata: {} } });
  // @ts-expect-error: a score is a number
  await request(submit, { path, body: { member: "ann", score: "1" } });
  // @ts-expect-error: this operation takes no idempotency key
  await request("DELETE /leaderboard/boards/{board}", { path, idempotencyKey: "a" });
  const { error } = await request("DELETE /leaderboard/boards/{board}", { path });
  // @ts-expect-error: no such code is ever answered
  if (error?.code === "bord_full") return;
}

/** Never called: a method whose options the endpoint does not have must not compile. */
async function methodCalls(invoke: Invoke, options: { limit?: number; limits?: number }) {
  const path = { board: "arena" };
  await invoke("GET /leaderboard/boards/{board}/top", { path, query: { limit: options.limit } });
  // @ts-expect-error: there is no parameter `limits`
  await invoke("GET /leaderboard/boards/{board}/top", { path, query: { ...options } });
  const body = { ...options, member: "ann", score: 1 };
  // @ts-expect-error: the body has neither option
  await invoke("POST /leaderboard/boards/{board}/scores", { path, body });
}

describe("the types of the client", () => {
  it("reject unknown options of a method", ({ expect }) =>
    expect(methodCalls).toBeTypeOf("function"));
  it("reject wrong paths and fields", ({ expect }) => expect(calls).toBeTypeOf("function"));
});
