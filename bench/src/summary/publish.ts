/** Keeps the summary's results in bench/summary.json, and writes the tables and the plot from them. */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { plot } from "./plot.ts";
import { PRODUCTS } from "./products.ts";
import type { Result } from "./results.ts";
import { frontPage, table, withSummary } from "./tables.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const KEPT = path.join(ROOT, "bench/summary.json");
const PLOT_LINK = "![The same results as bars: wins point to the right, and losses to the left](summary.svg)";

/** Replaces one product's result, keeps those of the others, and updates both READMEs and the plot. */
export function publish(result: Result): void {
  const kept = existsSync(KEPT) ? (JSON.parse(readFileSync(KEPT, "utf8")) as readonly Result[]) : [];
  const results = Object.values(PRODUCTS).flatMap(
    ({ name }) => [result, ...kept].find(({ product }) => product === name) ?? [],
  );
  writeFileSync(KEPT, `${JSON.stringify(results, undefined, 2)}\n`);
  writeFileSync(path.join(ROOT, "bench/summary.svg"), plot(results));
  update("bench/README.md", `${table(results)}\n\n${PLOT_LINK}`);
  update("README.md", frontPage(results));
  // The format check wants the columns of the tables aligned.
  execFileSync(path.join(ROOT, "node_modules/.bin/oxfmt"), ["README.md", "bench/README.md"], { cwd: ROOT });
}

function update(page: string, content: string): void {
  const file = path.join(ROOT, page);
  writeFileSync(file, withSummary(readFileSync(file, "utf8"), content));
}
