/** The session that a sign-in replaces. The fixture holds back the work after the response, as if it had been lost. */
import { describe, inject, it } from "vitest";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { createSession } from "../create.ts";
import { SESSIONS_MAX } from "../lifetime-policy.ts";
import { newUser } from "./browser.ts";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";

function open() {
  const fixture = createFixture(inject("redis"));
  const calls = createCalls(fixture);
  const add = (cookie: string, sku: string, value = 1) =>
    calls.update(cookie, { changes: [{ kind: "add", name: `c:${sku}`, value }] });
  /** Redis applies each of its scripts, but no response arrives. */
  const lossy = createCalls(
    fixture.newIsolate({
      ...stoppedTime(),
      wrap: (port) => ({
        command: port.command,
        async script(...call) {
          await port.script(...call);
          throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
        },
      }),
    }),
  );
  return { ...calls, fixture, add, lossy };
}

type Calls = ReturnType<typeof open>;

const FIRST_USES: Record<string, (calls: Calls, cookie: string) => Promise<unknown>> = {
  "the work after the response": ({ fixture }) => fixture.settled(),
  "a read": ({ read }, cookie) => read(cookie),
  "a write": ({ set }, cookie) => set(cookie, { a: 1 }),
  "a rotation": ({ rotate }, cookie) => rotate(cookie),
  "a list": ({ list }, cookie) => list(cookie),
  "ending the others": ({ endOthers }, cookie) => endOthers(cookie),
  "a sign-out": ({ end }, cookie) => end(cookie),
  "the use of a later sign-in": async ({ read, signIn }, cookie) =>
    read(await signIn({ adopts: cookie, userId: "ann" })),
};

describe("a replaced session", () => {
  it.for(Object.entries(FIRST_USES))("ends with %s", async ([, use], { expect }) => {
    const calls = open();
    const old = await calls.signIn({ isGuest: true });
    const next = await calls.signIn({ adopts: old, userId: "ann" });
    expect(await calls.isValid(old)).toBe(true);
    await use(calls, next);
    expect(await calls.isValid(old)).toBe(false);
  });

  it("stays usable if the sign-in's response is lost, and a later sign-in adopts it as it is then", async ({
    expect,
  }) => {
    const { signIn, add, read, lossy } = open();
    const old = await signIn({ isGuest: true });
    await add(old, "pen");
    await expect(lossy.create({ userId: "ann", adopts: old })).rejects.toMatchObject({
      outcome: "unknown",
    });
    await add(old, "ink");
    const next = await signIn({ userId: "ann", adopts: old, data: [["step", "2"]] });
    expect(await read(next)).toMatchObject({
      session: {
        data: [["step", "2"]],
        cart: [
          ["pen", 1],
          ["ink", 1],
        ],
      },
    });
  });

  it("passes on the changes that its cart gets before it ends, but not those of its fields", async ({
    expect,
  }) => {
    const { signIn, add, set, read, fixture, opened } = open();
    const old = await signIn({ isGuest: true });
    for (const sku of ["pen", "cup", "mug"]) await add(old, sku, 2);
    const next = await signIn({ adopts: old });
    await add(old, "pen");
    await add(old, "cup", -2);
    await add(old, "ink");
    await set(old, { trustLevel: 2 });
    const cart = [
      ["pen", 3],
      ["mug", 2],
      ["ink", 1],
    ];
    expect(await read(next)).toMatchObject({ session: { data: [], cart } });
    await fixture.settled();
    expect(await read(next)).toMatchObject({ session: { cart } });
    const redis = fixture.inspect();
    const [key = ""] = (await redis.command([
      "KEYS",
      `*session*${opened(next).publicId}*`,
    ])) as string[];
    const sizes = await redis.command(["HMGET", key, "m:bytes", "m:skus", "m:adopted"]);
    expect(sizes).toEqual(["12", "3", null]);
  });

  it("is not whichever session a replayed sign-in comes with", async ({ expect }) => {
    const { signIn, isValid, opened, fixture } = open();
    const first = { userId: "ann", idempotencyKey: "phone" };
    const [phone, laptop] = [await signIn(first), await signIn({ userId: "ann" })];
    for (const cookie of [phone, laptop]) {
      const options = { ...first, tenant: opened(phone).tenant, data: [], device: null };
      const replayed = await createSession(fixture.request(), {
        ...options,
        replaces: opened(cookie),
      });
      expect(replayed).toMatchObject({ isReplay: true, cookie: phone });
    }
    await fixture.settled();
    expect([await isValid(phone), await isValid(laptop)]).toEqual([true, true]);
  });

  it("is neither listed nor counted beside its successor", async ({ expect }) => {
    const { signIn, listOfUser, opened, isValid } = open();
    const userId = newUser();
    const oldest = await signIn({ userId });
    for (let count = 3; count < SESSIONS_MAX; count += 1) await signIn({ userId });
    const old = await signIn({ userId });
    await signIn({ userId, adopts: old });
    await signIn({ userId });
    const listed = (await listOfUser(userId)).map(({ publicId }) => publicId);
    expect(listed).toHaveLength(SESSIONS_MAX);
    expect(listed).not.toContain(opened(old).publicId);
    expect([await isValid(oldest), await isValid(old)]).toEqual([true, true]);
  });
});
