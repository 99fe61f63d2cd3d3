import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { SLOTS } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { Script } from "../../../shared/redis/port.ts";
import { type InjectBug, MovingSlots } from "./moving-slots.ts";

const SEEDS = Number(process.env["SEEDS"] ?? 60);
/** Each planted bug must be found within this many seeds. */
const SEEDS_FOR_A_BUG = 300;

const { port: redis } = useBareRedis();

async function firstFault(
  seeds: number,
  plant: InjectBug = (script) => script,
): Promise<string | null> {
  const slots = new MovingSlots({ redis, sql: memorySql(), later: setImmediate, plant });
  for (let seed = 1; seed <= seeds; seed += 1) {
    const wrong = await slots.run({
      random: seededRandom(seed),
      slots: [(seed * 7) % SLOTS, (seed * 7 + 1) % SLOTS],
    });
    if (wrong !== null) return `seed ${seed}: ${wrong}`;
  }
  return null;
}

/** Replaces a fragment in the script that contains it. Every other script is unchanged. */
function changed(part: string | RegExp, by: string): InjectBug {
  const changes = new Map<string, Script>();
  return (script) => {
    const known = changes.get(script.sha1);
    if (known !== undefined) return known;
    const source = script.source.replace(part, () => by);
    const sha1 = source === script.source ? script.sha1 : crypto.randomUUID();
    changes.set(script.sha1, { ...script, source, sha1 });
    return { ...script, source, sha1 };
  };
}

/** Also makes all digests equal. The directory then cannot notice the bug itself, so the callers must detect it. */
const BLIND = (plant: InjectBug): InjectBug => {
  const blind = changed("string.format('%.0f %.0f', count, hash)", "''");
  return (script, args) => {
    const planted = plant(script, args);
    return planted === "left_out" ? planted : blind(planted, args);
  };
};

const isFence = (args: readonly (string | number)[]) => args[1] === "fenced";

const EMPTIES_WHEN_FENCED = `
if state == 'fenced' then redis.call('DEL', (string.gsub(stripe, 'stripe:%d+$', 'live:' .. slot))) end
if tonumber(old_epoch) < epoch`;

const BUGS: readonly [name: string, plant: InjectBug][] = [
  [
    "a copied record replaced a newer one",
    BLIND(changed("elseif is_newer(change, old_change or '0.0.0') then", "else")),
  ],
  [
    "the source was not fenced before the switch",
    BLIND((script, args) => (isFence(args) ? "left_out" : script)),
  ],
  [
    "changes were not indexed",
    BLIND(changed(/redis\.call\('ZADD', (write\.live_key|live), [^)]+\)/g, "")),
  ],
  [
    "deletions were not copied",
    BLIND(
      changed(
        "for index = 2, 5 do",
        "slots[i + 1][4], slots[i + 1][5] = {}, {} for index = 2, 5, 3 do",
      ),
    ),
  ],
  [
    "keys that expire were not copied",
    BLIND(changed("for index = 2, 5 do", "slots[i + 1][6] = {} for index = 2, 4 do")),
  ],
  [
    "copied keys expired later than the originals",
    BLIND(
      changed(
        "'x', expiry_field, 't'",
        "'x', (string.gsub(expiry_field, ' (%d+) ', ' %19 ')), 't'",
      ),
    ),
  ],
  ["a shard served slots that it does not own", changed("'^(%d+) own$'", "'^(%d+) %a+$'")],
  [
    "the source was emptied before the target had everything",
    BLIND(changed("if tonumber(old_epoch) < epoch", EMPTIES_WHEN_FENCED)),
  ],
];

describe("slots that move under writes", { tags: "race" }, () => {
  it("lose no write and resurrect no deleted value, despite crashes and late calls", async ({
    expect,
  }) => {
    expect(await firstFault(SEEDS)).toBeNull();
  });

  for (const [name, plant] of BUGS) {
    it(`would show wrong values if ${name}`, { tags: "exhaustive" }, async ({ expect }) => {
      expect(await firstFault(SEEDS_FOR_A_BUG, plant)).not.toBeNull();
    });
  }
});
