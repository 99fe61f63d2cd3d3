/**
 * @module
 * The cache's demo: readers poll a changing price, and 200 of them request an uncached price at once.
 */

import { defineDemo, outageButton } from "../../view/demo-layout.tsx";
import { Dots, Label, Picture } from "../../view/drawing-parts.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { shopWithAPrice } from "./scenario.ts";
import { countReaders, evaluateStampede, READERS, type Stampede } from "./stampede.ts";

export const effort =
  "It changes a price every two seconds, reads it five times a second, and sends 200 readers when you press the button.";

const TITLE = "Each tick is a read of the changing price, by the store that served it";
const LANES = ["cache", "database", "nobody", "changes"];

export const Demo = defineDemo(shopWithAPrice, (story, stage) => {
  const rush = story.rush.value;
  const outcome = rush && evaluateStampede(rush);
  const asked = rush === null ? 0 : countReaders(rush, "loaded", "direct");
  const isDown = (store: string) => stage.faults?.broken.value?.has(store) ?? false;
  const down = { cache: isDown("main"), database: isDown("postgres") };
  return {
    drawing: <Readers asked={asked} cached={rush === null ? 0 : countReaders(rush, "cached")} />,
    says: outage(down, story.isServed.value) ?? whatHappens(rush, asked),
    broken:
      story.fresh.broken("A reader saw a stale price.") ||
      (outcome === "broken" && `${asked} readers queried the database, but only one should.`),
    buttons: [
      { label: `Send ${READERS} readers`, run: story.sendReaders, disabled: down.database },
      outageButton(stage, "main", "the cache"),
      outageButton(stage, "postgres", "the database"),
    ],
    figures: [
      {
        label: `database queries for ${READERS} readers`,
        value: rush === null ? "–" : asked,
        tone: outcome === "one" ? "good" : outcome === "broken" ? "bad" : undefined,
      },
      story.fresh.figure("stale prices", "reads"),
      { label: "the last confirmed price", value: story.price.value },
    ],
    timeline: <Timeline title={TITLE} trace={stage.trace} lanes={LANES} />,
  };
});

function outage(down: Record<"cache" | "database", boolean>, isServed: boolean): string | null {
  if (down.cache && down.database) return "**Cache and database are down.** Nobody gets a price.";
  if (!down.cache && !down.database) return null;
  const lead = `**The ${down.cache ? "cache" : "database"} is down.**`;
  if (!isServed) return `${lead} Readers get no price at the moment.`;
  return down.cache
    ? `${lead} Each reader queries the database and gets the right price. A change is confirmed when the cache is back.`
    : `${lead} Readers still get the price from the cache. Nobody can change it.`;
}

function whatHappens(rush: Stampede | null, asked: number): string {
  if (rush === null) {
    return `Readers get the price from the cache, not from the database. Send ${READERS} of them to a price that is not cached yet.`;
  }
  switch (evaluateStampede(rush)) {
    case "one":
      return `**One reader queried the database.** The other ${READERS - 1} got the price that it cached.`;
    case "slow":
      return `The database took more than a second, so ${asked} readers queried it.`;
    case "no_price":
      return `${countReaders(rush, "failed")} readers got no price, because a store was unavailable.`;
    case "no_cache":
      return `The cache was unavailable, so ${asked} readers queried the database directly.`;
    default:
      return `${READERS} readers request a price that is not in the cache …`;
  }
}

/** Draws each reader as a dot: first those that queried the database, then those that the cache served. */
function Readers({ asked, cached }: Readonly<Record<"asked" | "cached", number>>) {
  const says = [`${asked} queried the database`, `${cached} served by the cache`] as const;
  const runs = [
    [asked, "var(--c2)"],
    [cached, "var(--c1)"],
    [READERS - asked - cached, "var(--line)"],
  ] as const;
  return (
    <Picture height={246} says={says}>
      <Label at={[2, 20]} is="large" text={says[0]} />
      <Label at={[2, 42]} is="large" text={says[1]} />
      <Dots at={[9, 66]} columns={20} step={18.8} runs={runs} />
    </Picture>
  );
}
