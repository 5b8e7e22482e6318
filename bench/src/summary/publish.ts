/** Keeps the summary's results in bench/summary.json, and writes the tables and the plot from them. */

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { plot } from "./plot.ts";
import { PRODUCTS } from "./products.ts";
import { againstOthers, type Result } from "./results.ts";
import { benchmarksPage, frontPage } from "./tables.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** Replaces one product's result, keeps those of the others, and updates both READMEs and the plot. */
export function publish(result: Result): void {
  const read = (file: string): string => readFileSync(path.join(ROOT, file), "utf8");
  const kept = JSON.parse(read("bench/summary.json")) as readonly Result[];
  const results = Object.keys(PRODUCTS).flatMap(
    (name) => [result, ...kept].find(({ product }) => product === name) ?? [],
  );
  const files = {
    "bench/summary.json": JSON.stringify(results),
    "bench/README.md": benchmarksPage(read("bench/README.md"), results),
    "README.md": frontPage(read("README.md"), results),
  };
  for (const [file, content] of Object.entries(files)) writeFileSync(path.join(ROOT, file), content);
  writeFileSync(path.join(ROOT, "bench/summary.svg"), plot(againstOthers(results)));
  // The format check wants the JSON indented, and the columns of the tables aligned.
  execFileSync(path.join(ROOT, "node_modules/.bin/oxfmt"), Object.keys(files), { cwd: ROOT });
}
