/** The recipe "Pay weekly prizes", as it stands on its page, killed or overtaken after each step. */
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const start = useQueueRecipe("weekly-prizes.md", { store: "prizes", topic: "ended-weeks" });

const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const FIRST_MONDAY = Date.UTC(1970, 0, 5);
/** Next week's, so that no timer falls due by itself. */
const MONDAY = FIRST_MONDAY + Math.ceil((Date.now() - FIRST_MONDAY) / WEEK_MS) * WEEK_MS;
const WEEK_ENDS_AT = MONDAY + WEEK_MS;
const STEPS = [
  "store.entry",
  "board.top",
  "store.read",
  "store.transaction",
  "board.destroy",
  "store.delete",
];
const ON_TIME = { ann: 100, bob: 50, cid: 25 };
const WITH_LATE = { late: 100, ann: 50, bob: 25 };

/** A league with players of its own, and a name that is stored escaped. */
function league(app: RunningRecipe, id = 0) {
  const name = `Süd ${id}`;
  const board = `league:${name}:${new Date(MONDAY).toISOString().slice(0, 10)}`;
  async function score(player: string, points: number, endedAtMs = WEEK_ENDS_AT - 1) {
    const body = JSON.stringify({
      league: name,
      userId: `${id}/${player}`,
      score: points,
      endedAtMs,
    });
    expect(await app.call("POST", "/scores", { body })).toMatchObject({ status: 200 });
  }
  async function coins() {
    const { items } = await app.store.list({ prefix: `coins:${id}/` });
    return Object.fromEntries(items.map(({ key, value }) => [key.split("/")[1], value]));
  }
  async function play() {
    for (const [points, player] of ["dee", "cid", "bob", "ann"].entries())
      await score(player, points);
  }
  async function expectSettled(prizes: object) {
    await app.settle();
    await app.runTimers();
    expect(await coins()).toEqual(prizes);
    await expect(app.kv.leaderboard(board).top()).rejects.toMatchObject({ code: "no_such_board" });
    expect((await app.store.list({ prefix: "due:" })).items).toEqual([]);
  }
  return { board, score, coins, play, expectSettled };
}

it.for(STEPS)("pays once if the Worker dies after %s, and a better score follows", async (step) => {
  const app = await start();
  const { play, score, expectSettled } = league(app);
  await play();
  await app.crashAfter(step, () => app.sendTimers());
  await expectSettled(ON_TIME);
  await score("late", 9);
  await expectSettled(ON_TIME);
});

it.for(["a score", "a score and a second run"])(
  "pays once, wherever a run is overtaken by %s",
  async (others) => {
    const app = await start();
    const hasSecondRun = others !== "a score";
    for (const [index, step] of STEPS.entries()) {
      const { board, play, score, expectSettled } = league(app, index);
      await play();
      app.pauseAfter(step, async () => {
        await score("late", 9);
        if (!hasSecondRun) return;
        await app.sendTimers({ key: `due:${board}` });
        await expect.poll(() => app.store.get(`due:${board}`)).toBeNull();
      });
      await app.sendTimers();
      const isInTime = index < STEPS.indexOf(hasSecondRun ? "store.transaction" : "board.top");
      await expectSettled(isInTime ? WITH_LATE : ON_TIME);
    }
  },
);

it.for(["board.submit", "store.set"])(
  "pays for a score that is retried after a crash at %s",
  async (step) => {
    const app = await start();
    const { score, expectSettled } = league(app);
    await app.crashAfter(step, () => score("ann", 1));
    await score("ann", 1);
    await expectSettled({ ann: 100 });
  },
);

it("ends each week an hour after Monday begins", async () => {
  const app = await start();
  const { score, coins, expectSettled } = league(app);
  await score("ann", 1);
  await score("bob", 2, WEEK_ENDS_AT);
  await score("ann", 1, WEEK_ENDS_AT);
  await app.runTimers({ until: WEEK_ENDS_AT + HOUR_MS - 1 });
  expect(await coins()).toEqual({});
  await app.runTimers({ until: WEEK_ENDS_AT + HOUR_MS });
  expect(await coins()).toEqual({ ann: 100 });
  await expectSettled({ ann: 150, bob: 100 });
});

it("retries a league whose board is lost or whose payment fails, and pays the others", async () => {
  const app = await start();
  const [lost, frozen, healthy] = [league(app, 0), league(app, 1), league(app, 2)];
  for (const { play } of [lost, frozen, healthy]) await play();
  await app.kv.leaderboard(lost.board).destroy();
  await app.store.set("coins:1/bob", "frozen");
  await app.sendTimers();
  const group = app.topic.group("payer");
  const failed = async () => (await group.inFlight()).messages.filter(({ lastError }) => lastError);
  await expect.poll(failed).toHaveLength(2);
  await expect.poll(healthy.coins).toEqual(ON_TIME);
  expect([await lost.coins(), await frozen.coins()]).toEqual([{}, { bob: "frozen" }]);

  await app.kv.leaderboard(lost.board, { mode: "best" }).submit("0/ann", 1);
  await app.store.set("coins:1/bob", 0);
  await lost.expectSettled({ ann: 100 });
  await frozen.expectSettled(ON_TIME);
});
