import { it } from "vitest";
import { billedCommands, countBilledCommands } from "./billed-commands.ts";

it("bills scripts and their commands, but neither free commands nor the emulator's", ({
  expect,
}) => {
  const billed = { evalsha: 2, time: 2, "xinfo|groups": 3, "xinfo|stream": 1 };
  const free = { ping: 7, quit: 1, "client|setname": 40, "xinfo|consumers": 9 };
  const stats = Object.entries({ ...billed, ...free })
    .map(([name, calls]) => `cmdstat_${name}:calls=${calls},usec=9,rejected_calls=5\r\n`)
    .join("");
  expect(billedCommands(stats)).toEqual({ evalsha: 2, time: 2, xinfo: 4 });
  expect(countBilledCommands(stats)).toBe(8);
});
