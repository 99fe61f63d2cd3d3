import { describe, inject, it } from "vitest";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import { createCalls } from "../calls.ts";
import { createFixture } from "../fixture.ts";

const fixture = createFixture(inject("redis"));
const { signIn, rotate, end, isValid, opened } = createCalls(fixture);

describe("a write whose response is lost, and whose retry finds no session", () => {
  const lossy = (meanwhile: () => Promise<unknown>) => {
    let isFirst = true;
    return createCalls(
      fixture.newIsolate({
        wrap: (port) => ({
          command: (args, options) => port.command(args, options),
          async script(script, keys, args, options) {
            const reply = await port.script(script, keys, args, options);
            if (!isFirst) return reply;
            isFirst = false;
            await meanwhile();
            throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
          },
        }),
      }),
    );
  };
  const AMBIGUOUS = { kind: "no_session", isAmbiguous: true };

  it("does not report not_applied", async ({ expect }) => {
    const userId = "ambiguous";
    const [mine, other] = [await signIn({ userId }), await signIn({ userId })];
    expect(await lossy(() => end(mine)).end(mine, opened(other).publicId)).toEqual(AMBIGUOUS);
    expect(await isValid(other)).toBe(false);
    const old = await signIn();
    expect(await lossy(() => rotate(old, "login")).rotate(old)).toEqual(AMBIGUOUS);
  });
});
