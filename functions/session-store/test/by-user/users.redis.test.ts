import { describe, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { countRoundTrips } from "../../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { createSession } from "../../create.ts";
import { type ListedUser, listUsers, type UsersCursor } from "../../user-sessions.ts";
import { createCalls } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const { redis } = useTestStores("redis");

async function usersOf(fixture: Fixture, tenants = ["test"]): Promise<ListedUser[]> {
  const users: ListedUser[] = [];
  for (let place: UsersCursor | null = { tenantIndex: 0, from: "0" }; place !== null;) {
    const page = await listUsers(fixture.request(), tenants, place);
    users.push(...page.items);
    place = page.next;
  }
  return users.sort((a, b) => (a.userId < b.userId ? -1 : 1));
}

describe("the list of users", () => {
  it("includes users with active sessions, but not those whose sessions have ended", async ({
    expect,
  }) => {
    let aheadMs = 0;
    const fixture = createFixture(redis, { wrap: (port) => withStoreClock(port, () => aheadMs) });
    const { signIn, end, endAllOfUser, listOfUser } = createCalls(fixture);
    await signIn({ userId: "auth0|zoë", idleMs: 60_000 });
    await signIn({ userId: "auth0|zoë" });
    await signIn({ userId: "auth0|zoë" });
    await signIn({ userId: "visitor", isGuest: true });
    await signIn({ userId: "idle", idleMs: 60_000 });
    await end(await signIn({ userId: "signed-out" }));
    await signIn({ userId: "banned" });
    await endAllOfUser("banned");
    aheadMs = 120_000;
    const lastSeenAtMs = (await listOfUser("auth0|zoë")).at(-1)?.lastSeenAtMs;
    expect(await usersOf(fixture)).toMatchObject([
      { userId: "auth0|zoë", isGuest: false, sessions: 2, lastSeenAtMs },
      { userId: "visitor", isGuest: true, sessions: 1 },
    ]);
  });

  it("scans a large database for only the given tenants", async ({ expect }) => {
    const fixture = createFixture(redis);
    const others = Array.from({ length: 3_000 }, (_, i) => [`other-${i}`, i]);
    await fixture.inspect().command(["MSET", ...others.flat()]);
    const ids = ["main", "shop", "other"].flatMap((tenant) =>
      Array.from({ length: 8 }, (_, i) => ({ tenant, userId: `${tenant}-${i}` })),
    );
    for (const id of ids) {
      await createSession(fixture.request(), {
        ...id,
        data: [],
        device: null,
        idempotencyKey: null,
      });
    }
    const listed = (await usersOf(fixture, ["main", "shop"])).map(({ userId }) => userId);
    expect(new Set(listed)).toEqual(new Set(ids.slice(0, 16).map(({ userId }) => userId)));
  });

  it("stays well below the Free plan's 50 subrequests per page", async ({ expect }) => {
    const fixture = createFixture(redis);
    const { signIn } = createCalls(fixture);
    for (let batch = 0; batch < 20; batch += 1) {
      const others = Array.from({ length: 1_000 }, (_, i) => [`filler-${batch}-${i}`, i]);
      await fixture.inspect().command(["MSET", ...others.flat()]);
    }
    await Promise.all(Array.from({ length: 90 }, () => signIn()));
    const users = await usersOf(fixture);
    expect(new Set(users.map(({ userId }) => userId)).size).toBe(90);
    const firstPage = () =>
      listUsers(fixture.request({ deadlineMs: 50_000 }), ["test"], { tenantIndex: 0, from: "0" });
    expect(await countRoundTrips(redis, firstPage)).toBeLessThanOrEqual(30);
  });
});
