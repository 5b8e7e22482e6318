/**
 * Writes the compatibility tables in the documentation from `tests/differences.yaml`. With `--check`, fails if one is
 * outdated.
 */
import { readFileSync, writeFileSync } from "node:fs";

import { DIFFERENCES } from "../tests/dist/differential/differences.js";

const TABLE = /(?<=<!-- from tests\/differences\.yaml -->).*?(?=<!-- end -->)/s;
const TITLES = { case: "case", original: "original", quorate: "Quorate", source: "source" };
/** The page that shows each service's table, relative to `docs/`. */
const PAGES = {
  etcd: "reference/etcd-compatibility.md",
  zookeeper: "reference/zookeeper-compatibility.md",
  ethereum: "guides/ethereum.md",
};

for (const [service, entries] of Object.entries(DIFFERENCES)) {
  const file = new URL(`../docs/${PAGES[service]}`, import.meta.url);
  const page = readFileSync(file, "utf8");
  const columns = Object.keys(TITLES).filter((column) => entries.some((entry) => column in entry));
  const row = (entry) => `| ${columns.map((column) => cell(entry, column)).join(" | ")} |\n`;
  const table = `\n\n${[TITLES, {}, ...entries].map(row).join("")}\n`;
  if (unpadded(TABLE.exec(page)[0]) === unpadded(table)) continue;
  if (process.argv.includes("--check")) throw new Error(`the table of ${service} is outdated: run "npm run generate"`);
  writeFileSync(
    file,
    page.replace(TABLE, () => table),
  );
}

function cell(entry, column) {
  const text = entry[column] ?? "-";
  if (column !== "case" || entry.e2e === undefined) return text;
  return `${text} (${entry.e2e.tests.map((name) => `\`${name}\``).join(", ")})`;
}

/** Collapses a table's padding, so that the formatter's column alignment does not count as a difference. */
function unpadded(table) {
  return table.replaceAll(/([ -])\1+/g, "$1");
}
