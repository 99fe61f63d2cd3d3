import { describe, it } from "vitest";
import { createResponseHistory } from "./response-placeholders.ts";

describe("a placeholder in an example", () => {
  it("is replaced with the field of the latest response that has it", ({ expect }) => {
    const replies = createResponseHistory();
    replies.add({ lease: "first" });
    replies.add({ lease: 'second "quoted"', messages: [{ receipt: "a/b" }] });
    replies.add([]);
    expect(replies.inBody('{"lease":"{last.lease}"}')).toBe(
      JSON.stringify({ lease: 'second "quoted"' }),
    );
    expect(replies.inUrl("/x/%7Blast.messages.0.receipt%7D")).toBe("/x/a%2Fb");
  });

  it("falls back to the field's name, so that the service reports what is missing", ({
    expect,
  }) => {
    const replies = createResponseHistory();
    replies.add(null);
    replies.add({ operation: { id: 1 } });
    expect(replies.inUrl("/operations/%7Blast.operation%7D")).toBe("/operations/operation");
  });

  it("leaves other braces unchanged", ({ expect }) => {
    const body = '{"payload":{"text":"Dear {name}"},"more":{}}';
    expect(createResponseHistory().inBody(body)).toBe(body);
  });
});
