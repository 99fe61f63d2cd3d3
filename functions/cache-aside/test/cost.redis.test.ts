import { describe, it } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { invalidateAndCount } from "../redis/cache.ts";
import { createFixture } from "./fixture.ts";

const stores = useTestStores("redis", "postgres");

const { cached, named } = createFixture("cost", () => stores);

const { direct } = stores;

describe("the number of commands that Redis runs", () => {
  it("matches docs/costs.md", async ({ expect }) => {
    // The first call of a script takes one more round trip, to send its source.
    const { item, service } = await cached("all");
    const spent: Record<string, [requests: number, commands: number]> = {};
    const works = {
      hit: () => service.read(item),
      write: () => service.put(item, '"w"'),
      miss: () => service.read(item),
      deletion: () => service.remove(item),
    };
    for (const [name, work] of Object.entries(works)) {
      let requests = 0;
      const commands = await countCommands(direct, async () => {
        requests = await countRoundTrips(stores.redis, () => work().then(() => service.settled()));
      });
      spent[name] = [requests, commands];
    }
    expect(spent).toEqual({ hit: [1, 1], write: [1, 1], miss: [2, 7], deletion: [1, 1] });
  });

  it("is one to forget an id, whether it is cached or not", async ({ expect }) => {
    const { item, service } = await cached("forgotten");
    const counts: number[] = [];
    const forget = async () =>
      counts.push(await invalidateAndCount(service.stores().redis, [item], 10_000));
    const spent = [await countCommands(direct, forget), await countCommands(direct, forget)];
    expect({ spent, counts }).toEqual({ spent: [1, 1], counts: [1, 0] });
  });

  it("is shared by ten items that are read at once", async ({ expect }) => {
    const { service } = await cached("many");
    const items = Array.from({ length: 10 }, (_, n) => named(`many-${n}`));
    // The first call of a script sends its source.
    await service.readMany([named("many-first")]);
    await service.settled();
    const spent: [requests: number, commands: number, queries: number][] = [];
    for (let time = 0; time < 2; time += 1) {
      let requests = 0;
      const queriesBefore = stores.postgres.http.counters().requests;
      const commands = await countCommands(direct, async () => {
        requests = await countRoundTrips(stores.redis, () =>
          service.readMany(items).then(() => service.settled()),
        );
      });
      const queries = stores.postgres.http.counters().requests - queriesBefore;
      spent.push([requests, commands, queries]);
    }
    expect(spent).toEqual([
      [3, 54, 1],
      [1, 2, 0],
    ]);
  });
});
