import { parseArgs } from "node:util";
import { expect, it } from "vitest";
import { storeOption } from "./stores.ts";

it.for(["chat", "-100123", "--all"])("prints an option that selects the store %s", (store) => {
  const args = storeOption(store).split(" ");
  expect(parseArgs({ args, options: { store: { type: "string" } } }).values.store).toBe(store);
});
