/** Checks that each row of the table of guarantees has a command, and that each filter of `npm test` selects a file. */
import { readFileSync } from "node:fs";

import { testFiles } from "./test-runner.mjs";

const PAGE = "docs/guarantees.md";

/** Checks the table of guarantees, and yields a pair of a file and a message for each problem. */
export function* guaranteeProblems() {
  const rows = readFileSync(PAGE, "utf8").match(/^\|.*/gm)?.slice(2) ?? [];
  if (rows.length === 0) yield [PAGE, "has no table"];
  const [plain, clients] = [testFiles(["unit", "long"]), testFiles(["clients"])];
  for (const row of rows) {
    const [, , guarantee, commands] = row.split("|");
    if (!/`(quorate simulate|npm test --) /.test(commands)) {
      yield [PAGE, `no command checks "${guarantee.trim()}"`];
    }
    for (const [, flag, filters] of commands.matchAll(/`npm test -- (--clients )?([^`]+)`/g)) {
      const files = flag ? clients : plain;
      for (const filter of filters.split(" ")) {
        if (!files.some((file) => file.includes(filter))) yield [PAGE, `no test matches ${filter}`];
      }
    }
  }
}
