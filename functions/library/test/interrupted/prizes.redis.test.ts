/** The recipe "Pay weekly prizes", as it stands on its page, stopped or paused after each step in turn. */
import { expect, inject, it } from "vitest";
import { useRecipe } from "./use-recipe.ts";

const MINUTE_MS = 60_000;
const WEEK_ENDS_AT = Date.parse("2026-03-09T00:00Z");
const DUE_AT = WEEK_ENDS_AT + 60 * MINUTE_MS;
const STEPS = [
  "list",
  "batch",
  "get",
  "top",
  "set",
  "batch",
  "batch",
  "batch",
  "destroy",
  "delete",
];
const ON_TIME = { ann: 100, bob: 50, cid: 25 };
const WITH_LATE = { late: 100, ann: 50, bob: 25 };

const cron = (minutes = 0) => `/cron?at=${DUE_AT + minutes * MINUTE_MS}`;
const meanwhile = (...paths: string[]) =>
  paths.map((path) => `meanwhile=${encodeURIComponent(path)}`).join("&");

const { post, state, values } = useRecipe("weekly-prizes.md", inject("workerBindings"));

/** A league with players of its own, and a name that is stored escaped. */
function league(id: number) {
  const name = `Süd ${id}`;
  const board = `league:${name}:2026-03-02`;
  const score = (player: string, points: number, endedAtMs = WEEK_ENDS_AT - 1) =>
    `/scores?game=${JSON.stringify({ league: name, userId: `${id}/${player}`, score: points, endedAtMs })}`;
  async function coins() {
    const wallets = (await state()).items.filter(({ key }) => key.startsWith(`coins:${id}/`));
    return Object.fromEntries(wallets.map(({ key, value }) => [key.split("/")[1], value]));
  }
  async function play() {
    for (const [points, player] of ["dee", "cid", "bob", "ann"].entries()) {
      expect(await post(score(player, points))).toBe(200);
    }
    expect(await post(`/board?name=${board}`)).toBe(4);
  }
  async function expectSettled(prizes: object) {
    expect(await coins()).toEqual(prizes);
    expect(await post(`/board?name=${board}`)).toBe("no_such_board");
    expect(await values("due:")).toEqual([]);
  }
  return { board, score, coins, play, expectSettled };
}

it.for(["no score", "a better score"])(
  "pays once, wherever the Worker dies, if %s arrives next",
  { tags: "exhaustive" },
  async (next) => {
    const hasLateScore = next !== "no score";
    for (const [index, last] of [...STEPS, 200].entries()) {
      const { play, score, expectSettled } = league(index);
      await play();
      expect(await post(`${cron()}&steps=${index + 1}`)).toBe(last);
      if (hasLateScore) expect(await post(score("late", 9))).toBe(200);
      await Promise.all([post(cron()), post(cron())]);
      await post(cron(1));
      await expectSettled(hasLateScore && index < STEPS.indexOf("set") ? WITH_LATE : ON_TIME);
    }
  },
);

it.for(["a score", "a score and a second run"])(
  "pays once, wherever a run is overtaken by %s",
  { tags: "exhaustive" },
  async (others) => {
    const hasSecondRun = others !== "a score";
    for (const [index, last] of STEPS.entries()) {
      const { play, score, expectSettled } = league(index);
      await play();
      const paths = [score("late", 9), ...(hasSecondRun ? [cron(1)] : [])];
      expect(await post(`${cron()}&steps=${index + 1}&${meanwhile(...paths)}`)).toBe(last);
      await post(cron(2));
      await expectSettled(
        index < STEPS.indexOf(hasSecondRun ? "set" : "top") ? WITH_LATE : ON_TIME,
      );
    }
  },
);

it("pays for an interrupted score that is retried, and deletes the board that a late one recreates", async () => {
  for (const [index, last] of ["submit", "set"].entries()) {
    const { score, expectSettled } = league(index);
    expect(await post(`${score("ann", 1)}&steps=${index + 1}`)).toBe(last);
    await post(cron());
    expect(await post(score("ann", 1))).toBe(200);
    await post(cron(1));
    expect(await post(`${score("late", 9)}&steps=${index + 1}&${meanwhile(cron(2))}`)).toBe(last);
    await post(cron(3));
    await expectSettled({ ann: 100 });
  }
});

it("ends each week by the trigger's time, an hour after Monday begins", async () => {
  const { score, coins, expectSettled } = league(0);
  await post(score("ann", 1));
  await post(score("bob", 2, WEEK_ENDS_AT));
  await post(score("ann", 1, WEEK_ENDS_AT));
  await post(cron(-1));
  expect(await coins()).toEqual({});
  await post(cron());
  expect(await coins()).toEqual({ ann: 100 });
  await post(cron(30 * 24 * 60));
  await expectSettled({ ann: 150, bob: 100 });
});

it("logs 20 lost boards, reaches the league behind them, and pays one that is restored", async () => {
  for (let id = 10; id < 30; id += 1) {
    const { board } = league(id);
    await post(`/set?key=due:${DUE_AT}:${board}&to="${board}"`);
  }
  await league(30).play();
  await post(cron(1));
  expect((await state()).errors).toHaveLength(20);
  expect(await league(30).coins()).toEqual({});
  await league(10).play();
  await post(cron(2));
  expect([await league(30).coins(), await league(10).coins()]).toEqual([ON_TIME, ON_TIME]);
});

it("retries a payment that failed", async () => {
  const { play, coins, expectSettled } = league(0);
  await play();
  await post(`/set?key=coins:0/bob&to="frozen"`);
  await post(cron());
  expect(await coins()).toEqual({ ann: 100, bob: "frozen" });
  await post("/set?key=coins:0/bob&to=0");
  await post(cron(1));
  await expectSettled(ON_TIME);
});
