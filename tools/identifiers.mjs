/**
 * Checks that each rule and each scenario is defined in exactly one place:
 *
 * - a rule (`raft-R3`, `K4`) where a list item or a heading of a document begins with it;
 * - a scenario in a row of docs/internals/scenarios.md, with a link to each transcript of that name.
 */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

const SCENARIOS = "docs/internals/scenarios.md";
const DEFINED = /^(?:(?:[-*]|\d+\.) +\*\*([a-z][a-z-]*-[A-Z]{1,2}\d+)\b|#+ +(K\d+)\b)/gm;

/** @returns {[file: string, text: string][]} Problems in `files`, which are all files in git. */
export function identifierProblems(files) {
  const texts = files
    .filter((file) => /\.(ts|mjs|md|txt)$/.test(file) && existsSync(file))
    .map((file) => [file, readFileSync(file, "utf8")]);
  return [...ruleProblems(texts), ...scenarioProblems(texts)];
}

function ruleProblems(texts) {
  const problems = [];
  const defined = new Map();
  for (const [file, text] of texts.filter(([name]) => name.endsWith(".md"))) {
    for (const [, rule, duty] of text.matchAll(DEFINED)) {
      const id = rule ?? duty;
      if (defined.has(id)) problems.push([file, `defines ${id}, as ${defined.get(id)} does`]);
      defined.set(id, file);
    }
  }
  // Only prefixes of defined rules are checked, since other words look alike (`T-SQL99`).
  const prefixes = new Set([...defined.keys()].map((id) => id.replace(/\d+$/, "")));
  for (const [file, text] of texts) {
    const cited = new Set(text.match(/(?<![\w./-])(?:[a-z][a-z-]*-[A-Z]{1,2}|K)\d+(?!\w)/g));
    for (const id of cited) {
      if (!prefixes.has(id.replace(/\d+$/, "")) || defined.has(id)) continue;
      problems.push([file, `cites ${id}, which no document defines`]);
    }
  }
  return problems;
}

function scenarioProblems(texts) {
  const problems = [];
  const [, table = ""] = texts.find(([file]) => file === SCENARIOS) ?? [];
  const rows = [...table.matchAll(/^\| `([a-z\d-]+)` .*$/gm)];
  const names = rows.map(([, name]) => name);
  for (const name of names.filter((each, i) => names.indexOf(each) !== i)) {
    problems.push([SCENARIOS, `has two rows for ${name}`]);
  }
  const linked = new Set();
  for (const [, link] of table.matchAll(/\]\(([^)]+)\)/g)) {
    const file = path.join(path.dirname(SCENARIOS), link);
    linked.add(file);
    if (!existsSync(file)) problems.push([SCENARIOS, `links to ${link}, which is not there`]);
  }
  for (const [file] of texts.filter(([name]) => name.endsWith(".script.txt"))) {
    if (!linked.has(file)) problems.push([file, `is not in ${SCENARIOS}`]);
  }
  return problems;
}
