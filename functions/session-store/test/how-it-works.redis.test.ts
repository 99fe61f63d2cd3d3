/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { inject, it } from "vitest";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";

it("keeps the changes of two tabs, and rejects a save after a sign-out", async ({ expect }) => {
  const { signIn, read, set, endAllOfUser } = createCalls(createFixture(inject("redis")));

  // 1. Ann signs in.
  const cookie = await signIn({ userId: "ann" });

  // 2. Two tabs change different fields.
  await Promise.all([set(cookie, { volume: 7 }), set(cookie, { zoom: 150 })]);

  // 3. A slow request reads the session.
  const found = await read(cookie);
  const fields = found.kind === "session" && Object.fromEntries(found.session.data);
  expect(fields).toEqual({ volume: "7", zoom: "150" });

  // 4. Ann is signed out everywhere.
  expect(await endAllOfUser("ann")).toBe(1);

  // 5. The slow request cannot bring the session back.
  expect(await set(cookie, { volume: 9 })).toEqual({ kind: "no_session" });
  expect(await read(cookie)).toEqual({ kind: "no_session" });
});
