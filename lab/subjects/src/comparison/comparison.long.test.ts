/**
 * Checks that the comparison tables in the documentation are up to date. A page includes one between `<!-- quorate
 * compare NAME -->` and `<!-- end -->`. Set `QUORATE_TRANSCRIPTS=write` to update the pages.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { COMMITS } from "./commits.ts";
import { LOGS } from "./logs.ts";
import { comparison, PROTOCOLS } from "./sections.ts";

const ROOT = new URL("../../../../", import.meta.url);
const PLOTS = new URL("docs/start/plots/", ROOT);
const INCLUDED = /<!-- quorate compare (\S+) -->\n[^]*?<!-- end -->/g;
const COMPARING = ["docs/start/which-protocol.md", "docs/reference/comparison.md"];
const PAGES = [
  "README.md",
  ...fs.readdirSync(new URL("protocols", ROOT)).map((name) => `protocols/${name}/README.md`),
  "protocols/commit/PROTOCOL.md",
  ...fs
    .readdirSync(new URL("docs", ROOT), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".md"))
    .map((file) => `docs/${file}`),
];

const sections = comparison();
const texts = new Map(Array.from(sections, ([name, { text }]) => [name, text()]));

function read(page: string): string {
  return fs.readFileSync(new URL(page, ROOT), "utf8");
}

function assertContent(file: URL, content: string): void {
  const found = () => (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "");
  if (process.env["QUORATE_TRANSCRIPTS"] === "write" && found() !== content) {
    fs.writeFileSync(file, content);
  }
  assert.equal(found(), content, `${file.pathname} differs from the output of quorate compare`);
}

test("each section of quorate compare is on a page, as the command prints it", () => {
  const unused = new Set(texts.keys());
  for (const page of PAGES) {
    const current = read(page).replaceAll(INCLUDED, (_, name: string) => {
      unused.delete(name);
      const text = texts.get(name) ?? assert.fail(`${page}: there is no section ${name}`);
      return `<!-- quorate compare ${name} -->\n\n${text}\n<!-- end -->`;
    });
    assertContent(new URL(page, ROOT), current);
  }
  assert.deepEqual([...unused], []);
});

test("the plots are those that quorate compare draws", () => {
  const plots = new Map([...sections.values()].flatMap((each) => Array.from(each.plots?.() ?? [])));
  for (const [file, svg] of plots) {
    assertContent(new URL(file, PLOTS), svg);
    assert.doesNotMatch(svg, /NaN|Infinity|undefined/, file);
    assert.ok(read(COMPARING[0]!).includes(`(plots/${file})`), `${file} is shown`);
  }
  assert.deepEqual(fs.readdirSync(PLOTS).toSorted(), [...plots.keys()].toSorted());
});

test("the pages that compare protocols have no number that is written by hand", () => {
  for (const page of COMPARING) {
    const prose = read(page)
      .replaceAll(INCLUDED, "")
      .replaceAll(/```[^]*?```|\]\(.*?\)/g, "");
    assert.deepEqual(prose.match(/^.*\d.*$/gm), null, page);
  }
});

test("no page has a handwritten table with metrics of several protocols", () => {
  const names = PROTOCOLS.map(({ name }) => name.toLowerCase().replace(/^multi-| commit$/, ""));
  for (const page of PAGES) {
    for (const table of read(page)
      .replaceAll(INCLUDED, "")
      // The benchmarks write this block, and have a test of their own for it.
      .replace(/<!-- bench summary -->[^]*?<!-- end -->/, "")
      .match(/(?:^\|.*\n)+/gm) ?? []) {
      const named = new Set(names.filter((name) => table.toLowerCase().includes(`| ${name}`)));
      const hasFigure = /\| \d[\d.,]*(?: m?s)? +\|/.test(table);
      assert.ok(named.size < 2 || !hasFigure, `${page}:\n${table}`);
    }
  }
});

test("the README's table of the ten protocols has the figures of quorate compare", () => {
  const cellsOf = (text: string, start: string): readonly string[] => {
    const row = text.split("\n").find((line) => line.startsWith(`| ${start}`)) ?? assert.fail(`no row for ${start}`);
    return row.split(/ *\| */).slice(1);
  };
  const measuredAs = {
    Raft: "Raft",
    Paxos: "Multi-Paxos",
    Gossip: "SWIM",
    "Two-phase commit": "Two-phase commit",
    "Three-phase commit": "Three-phase commit",
    "Vector clocks": "Vector clock",
    Chubby: "Chubby",
    ZooKeeper: "Zab",
    CRDTs: "CRDT",
    Blockchains: "Proof of stake",
  };
  for (const [shown, name] of Object.entries(measuredAs)) {
    const [, , tolerates, cost] = cellsOf(read("README.md"), `[${shown}]`);
    const isClock = name === "Vector clock";
    const [, , ofTen, ofHundred] = cellsOf(texts.get(isClock ? "clocks" : "messages")!, name);
    assert.equal(cost, `${ofTen} / ${ofHundred}${isClock ? " bytes per stamp" : ""}`, shown);
    if (!isClock) assert.equal(/\d+/.exec(tolerates!)?.[0] ?? "0", cellsOf(texts.get("crashes")!, name)[1], shown);
  }
  assert.match(read("README.md"), /\[10,000 simulated/);
  assert.match(cellsOf(texts.get("messages")!, "SWIM")[5]!, /^[\d,]+$/, "10,000 nodes are measured, and not computed");
});

test("followers receive each block about once, and all their transactions are included", () => {
  const rows = texts.get("followers")!.match(/^\| Proof.*/gm)!;
  assert.equal(rows.length, 3);
  for (const row of rows) {
    const [, , perBlock, copies, , , all, , included] = row.split(/ *\| */);
    assert.ok(Number(perBlock) <= 20 && Number(copies) < 1.5, row);
    assert.ok(all !== "later" && included === "100 %", row);
  }
});

test("a log commits in one round trip, with three messages for each follower and one write on each node", () => {
  for (const { name, cost } of LOGS) {
    for (const nodes of [3, 5]) {
      const { delays, messages, writes } = cost(nodes);
      const expected = [{ messages: 2, writes: 1 }, 3 * (nodes - 1), nodes];
      assert.deepEqual([delays, messages, writes], expected, name);
    }
  }
});

test("only two-phase commit blocks without its coordinator", () => {
  const blocked = COMMITS.filter(({ downtimeMs }) => downtimeMs(5) === Infinity);
  assert.deepEqual(
    blocked.map(({ name }) => name),
    ["Two-phase commit"],
  );
});
