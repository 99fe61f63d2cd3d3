import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { it } from "vitest";
import { warnOnce } from "../../shared/kernel/warnings.ts";
import { claimLinesAbout, spyOnLog } from "./spy-on-log.ts";

/** The first test gets lines from outside any test, and the second from the background work of the first. */
let elsewhere = AsyncLocalStorage.snapshot();

it.for([1, 2])("reports only the lines that test %i causes or claims", async (n, { expect }) => {
  const warn = spyOnLog("warn");
  claimLinesAbout(`store ${n}`);
  await nextTurn();
  warnOnce(`Test ${n} is running`);
  for (const store of [1, 2]) elsewhere(() => warnOnce(`In test ${n}, store ${store} is full`));
  elsewhere = AsyncLocalStorage.snapshot();
  expect(warn.mock.calls).toEqual([[`Test ${n} is running`], [`In test ${n}, store ${n} is full`]]);
});
