import { describe, it } from "vitest";
import { parseOutput, TIMEOUT_LINE } from "../../protocol/k6-output.ts";
import { type Generator, LoadFailedError } from "./generator.ts";
import { stopOnHang } from "./stop-on-hang.ts";

const RESPONSE_LINE = "r,0,0,1,1000,0,200,,1,1,0,,\n";

/** Every task has one request that times out, and then `responses` that do not. */
const timingOut = (responses: number): Generator => ({
  name: "built-in",
  versions: {},
  close() {},
  open: () => ({
    close() {},
    async run(_, { onOutput, signal } = {}) {
      onOutput?.(parseOutput(TIMEOUT_LINE));
      onOutput?.(parseOutput(RESPONSE_LINE.repeat(responses)));
      if (signal?.aborted) throw new LoadFailedError("killed");
      return parseOutput("");
    },
  }),
});

function setUp(targetKind: "local" | "remote" = "local", responses = 0) {
  let nowMs = 0;
  const generator = stopOnHang(timingOut(responses), () => nowMs);
  return (path: string) => {
    const script = {
      journey: { path },
      target: { url: "", key: "", kind: targetKind },
      runId: "r",
      seed: 1,
    };
    const tasks = generator.open(script);
    return (atSeconds: number, kind: "setup" | "clean-up" = "setup") => {
      nowMs = atSeconds * 1_000;
      return tasks.run({ kind, obtained: [] }).then(() => "done", String);
    };
  };
}

describe("requests that time out", () => {
  it("stop their journey the second time, which may still clean up", async ({ expect }) => {
    const timeOut = setUp()("a");
    expect(await timeOut(15)).toBe("done");
    expect(await timeOut(30)).toMatch(/LoadFailedError: its requests kept timing out/);
    expect(await timeOut(31, "clean-up")).toBe("done");
  });

  it("stop the run if they belong to several journeys", async ({ expect }) => {
    const open = setUp();
    await open("a")(15);
    expect(await open("b")(30)).toMatch(/RunStoppedError: .* the target hangs/);
  });

  it.for([
    [20, /done/],
    [0, /hangs/],
  ] as const)(
    "stop a run against a deployment only the fourth time in a row (%i responses in between)",
    async ([responses, result], { expect }) => {
      const open = setUp("remote", responses);
      const [a, b] = [open("a"), open("b")];
      for (const seconds of [15, 30, 45])
        expect([await a(seconds), await b(seconds)]).toEqual(["done", "done"]);
      expect(await a(60)).toMatch(result);
    },
  );

  it("stop nothing if they coincide, or are minutes apart", async ({ expect }) => {
    const timeOut = setUp()("a");
    for (const seconds of [15, 16, 200]) expect(await timeOut(seconds)).toBe("done");
  });
});
