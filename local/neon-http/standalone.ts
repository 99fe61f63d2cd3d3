/** @module `npm run postgres`: a Postgres that is reached as Neon is, without the rest of the stack. */
import { commandText } from "../command/install-location.ts";
import { runNeonHttpOnly } from "./cli.ts";

await runNeonHttpOnly(process.argv.slice(2), commandText("postgres"));
