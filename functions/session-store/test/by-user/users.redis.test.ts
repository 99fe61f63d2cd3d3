import { describe, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/store-clock.ts";
import { tripsOf } from "../../../../local/testing/store-costs.ts";
import { useTestStores } from "../../../../local/testing/use-test-stores.ts";
import { createSession } from "../../create.ts";
import { type ListedUser, listUsers, type UsersPlace } from "../../user-sessions.ts";
import { createCalls } from "../calls.ts";
import { createStand, type Stand } from "../fixture.ts";

const { redis } = useTestStores("redis");

async function usersOf(stand: Stand, tenants = ["test"]): Promise<ListedUser[]> {
  const users: ListedUser[] = [];
  for (let place: UsersPlace | null = { which: 0, from: "0" }; place !== null; ) {
    const page = await listUsers(stand.request(), tenants, place);
    users.push(...page.items);
    place = page.next;
  }
  return users.sort((a, b) => (a.userId < b.userId ? -1 : 1));
}

describe("the list of users", () => {
  it("has who has open sessions, and nobody whose sessions have ended", async ({ expect }) => {
    let aheadMs = 0;
    const stand = createStand(redis, { wrap: (port) => withStoreClock(port, () => aheadMs) });
    const { begin, end, endAllOfUser, listOfUser } = createCalls(stand);
    await begin({ userId: "auth0|zoë", idleMs: 60_000 });
    await begin({ userId: "auth0|zoë" });
    await begin({ userId: "auth0|zoë" });
    await begin({ userId: "visitor", isGuest: true });
    await begin({ userId: "idle", idleMs: 60_000 });
    await end(await begin({ userId: "signed-out" }));
    await begin({ userId: "banned" });
    await endAllOfUser("banned");
    aheadMs = 120_000;
    const lastSeenAtMs = (await listOfUser("auth0|zoë")).at(-1)?.lastSeenAtMs;
    expect(await usersOf(stand)).toMatchObject([
      { userId: "auth0|zoë", isGuest: false, sessions: 2, lastSeenAtMs },
      { userId: "visitor", isGuest: true, sessions: 1 },
    ]);
  });

  it("goes through a large database for each tenant that is named, and no other", async ({
    expect,
  }) => {
    const stand = createStand(redis);
    const others = Array.from({ length: 3_000 }, (_, i) => [`other-${i}`, i]);
    await stand.request().redis.command(["MSET", ...others.flat()]);
    const ids = ["main", "shop", "other"].flatMap((tenant) =>
      Array.from({ length: 8 }, (_, i) => ({ tenant, userId: `${tenant}-${i}` })),
    );
    for (const id of ids) {
      await createSession(stand.request(), { ...id, data: [], device: null, idempotencyKey: null });
    }
    const listed = (await usersOf(stand, ["main", "shop"])).map(({ userId }) => userId);
    expect(new Set(listed)).toEqual(new Set(ids.slice(0, 16).map(({ userId }) => userId)));
  });

  it("stays well below the Free plan's 50 subrequests per page", async ({ expect }) => {
    const stand = createStand(redis);
    const { begin } = createCalls(stand);
    for (let batch = 0; batch < 20; batch += 1) {
      const others = Array.from({ length: 1_000 }, (_, i) => [`filler-${batch}-${i}`, i]);
      await stand.request().redis.command(["MSET", ...others.flat()]);
    }
    await Promise.all(Array.from({ length: 90 }, () => begin()));
    const users = await usersOf(stand);
    expect(new Set(users.map(({ userId }) => userId)).size).toBe(90);
    const firstPage = () =>
      listUsers(stand.request({ deadlineMs: 50_000 }), ["test"], { which: 0, from: "0" });
    expect(await tripsOf(redis, firstPage)).toBeLessThanOrEqual(30);
  });
});
