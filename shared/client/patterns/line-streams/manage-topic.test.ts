import { expect, it } from "vitest";
import { manageTopic } from "./manage-topic.ts";

const search = (code: string, at: string, key?: string) => {
  const error = {
    code,
    status: 400,
    retryable: false,
    detail: "Rejected.",
    errors: [{ at, message: "" }],
  };
  return manageTopic(async () => ({ error }), { topic: "t" }).delayed({ key });
};

it.for([
  ["bad_query", "query", "ann", true],
  ["bad_query", "query", undefined, false],
  ["bad_query", "query.limit", "ann", false],
] as const)(
  "%s at %j with the key %s names the required version: %s",
  async ([code, at, key, isNamed]) => {
    const detail = isNamed ? expect.stringContaining("0.13.0") : "Rejected.";
    await expect(search(code, at, key)).rejects.toMatchObject({ code, detail });
  },
);
