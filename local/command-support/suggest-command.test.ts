import { describe, it } from "vitest";
import { suggestCommand } from "./suggest-command.ts";

describe("a suggested command with a different port", () => {
  it.for([
    [[], "npm start -- --port 8887"],
    [["--port", "8787", "--isolates", "2"], "npm start -- --isolates 2 --port 8887"],
    [["--data=my data", "--port=1"], "npm start -- '--data=my data' --port 8887"],
    [["--data", "it's"], "npm start -- --data 'it'\\''s' --port 8887"],
    [["--", "--port", "1"], "npm start -- --port 8887 -- --port 1"],
  ] as const)("preserves the rest of %j", ([argv, typed], { expect }) => {
    expect(suggestCommand({ usage: "npm start", argv }, { port: 8887 })).toBe(typed);
  });

  it("omits -- before the options where npm does not need it", ({ expect }) => {
    const typed = suggestCommand({ usage: "npx edge-kv-patterns start", argv: [] }, { port: 8887 });
    expect(typed).toBe("npx edge-kv-patterns start --port 8887");
  });
});

it("does not repeat the values of Wrangler's --var", ({ expect }) => {
  const argv = ["--", "--var", "A:hunter2", "B:hunter2", "--var=C:hunter2", "--ip", "::1"];
  expect(suggestCommand({ usage: "dev", argv }, { port: 1 })).toBe(
    "dev --port 1 -- --var A:VALUE B:VALUE --var=C:VALUE --ip ::1",
  );
});
