/** The command that runs the table of faults: `npm run faults -- [FILTER ...] [--publish]`. See tests/README.md. */

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { canRunCells, runCell } from "./cell-process.ts";
import { CELLS, nameOf } from "./cells.ts";
import { details, report, type Results } from "./page.ts";
import type { CellResult } from "./results.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const KEPT = path.join(ROOT, "tests/faults.json");
const PAGE = path.join(ROOT, "docs/reference/faults.md");
const GENERATED = /(?<=<!-- table of faults -->\n)[^]*(?=<!-- end -->)/;

/** Replaces one cell's result, keeps those of the others, and writes the page from them. */
function publish(name: string, result: CellResult): void {
  const all = { ...(JSON.parse(fs.readFileSync(KEPT, "utf8")) as Results), [name]: result };
  const results = Object.fromEntries(CELLS.map(nameOf).flatMap((each) => (all[each] ? [[each, all[each]]] : [])));
  fs.writeFileSync(KEPT, JSON.stringify(results));
  const page = fs.readFileSync(PAGE, "utf8").replace(GENERATED, () => `\n${report(results)}\n\n`);
  fs.writeFileSync(PAGE, page);
  execFileSync(path.join(ROOT, "node_modules/.bin/oxfmt"), [KEPT, PAGE], { cwd: ROOT });
}

function refuse(reason: string): never {
  console.error(reason);
  process.exit(2);
}

const { values, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: { publish: { type: "boolean", default: false }, command: { type: "string" } },
});
const known = CELLS.map(nameOf);
const unknown = filters.find((filter) => !known.some((name) => name.includes(filter)));
if (unknown !== undefined) refuse(`No cell has "${unknown}" in its name. The cells are:\n${known.join("\n")}`);
if (!canRunCells()) refuse("The table of faults needs Linux, root and the `ip` command.");

// The process of the running cell gets Ctrl-C too. Wait for it, because it has to thaw its disks.
const stopping = new AbortController();
process.on("SIGINT", () => stopping.abort());
for (const name of known.filter((each) => filters.length === 0 || filters.some((filter) => each.includes(filter)))) {
  if (stopping.signal.aborted) break;
  try {
    const result = await runCell(name, values.command && path.resolve(values.command));
    console.log(details(name, result));
    if (values.publish) publish(name, result);
  } catch (error) {
    console.error(String(error));
    process.exitCode = 1;
  }
}
