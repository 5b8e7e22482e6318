import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { compareProtocols } from "./report.ts";
import { COMMITS } from "./commits.ts";
import { LOGS } from "./logs.ts";

const FILE = new URL("../../../docs/reference/comparison.md", import.meta.url);
const BEGIN = "<!-- quorate compare -->";
const END = "<!-- end -->";

/** Replaces the tables in the documentation. */
function withTables(text: string, tables: readonly string[]): string {
  const parts = text.split(BEGIN);
  assert.equal(parts.length, tables.length + 1, "one mark for each table");
  const [head, ...rest] = parts;
  return rest.reduce((page, part, i) => {
    return `${page}${BEGIN}\n\n${tables[i]}\n${part.slice(part.indexOf(END))}`;
  }, head!);
}

test("the tables in docs/reference/comparison.md are those that quorate compare prints", () => {
  const { protocols, messages, metadata, chains } = compareProtocols();
  const text = fs.readFileSync(FILE, "utf8");
  const now = withTables(text, [protocols, messages, metadata, chains]);
  if (process.env["QUORATE_TRANSCRIPTS"] === "write") fs.writeFileSync(FILE, now);
  assert.equal(now, text);
  for (const row of chains.trim().split("\n").slice(2)) {
    const [, , perBlock, copies, , , all, , included] = row.split(/ *\| */);
    assert.ok(Number(perBlock) <= 20 && Number(copies) < 1.5, row);
    assert.ok(all !== "later" && included === "100 %", row);
  }
});

test("a log commits in one round trip with one write on each node", () => {
  for (const { name, cost } of LOGS) {
    const { delays, writes } = cost(5);
    assert.deepEqual([delays, writes], [{ messages: 2, writes: 1 }, 5], name);
  }
});

test("only two-phase commit blocks without its coordinator", () => {
  const blocked = COMMITS.filter(({ interruptionMs }) => interruptionMs(5) === undefined);
  assert.deepEqual(
    blocked.map(({ name }) => name),
    ["Two-phase commit"],
  );
});
