/**
 * Checks that each row of the table of guarantees has a command, and that each filter of a test command selects a file.
 */
import { readFileSync } from "node:fs";

import { jobsOf } from "./test-jobs.mjs";

const PAGE = "docs/guarantees.md";

/** Checks the table of guarantees, and yields a pair of a file and a message for each problem. */
export function* guaranteeProblems() {
  const rows = readFileSync(PAGE, "utf8").match(/^\|.*/gm)?.slice(2) ?? [];
  if (rows.length === 0) yield [PAGE, "has no table"];
  for (const row of rows) {
    const [, , guarantee, commands] = row.split("|");
    if (!/`(quorate simulate|npm (test|run test:peers) --) /.test(commands)) {
      yield [PAGE, `no command checks "${guarantee.trim()}"`];
    }
    for (const [, script, filters] of commands.matchAll(/`npm (test|run test:peers) -- ([^`]+)`/g)) {
      for (const filter of filters.split(" ")) {
        if (jobsOf(script === "test" ? "quick" : "peers", [filter]).length === 0)
          yield [PAGE, `no test matches ${filter}`];
      }
    }
  }
}
