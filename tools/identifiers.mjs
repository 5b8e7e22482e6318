/**
 * Checks that each rule and each scenario is defined in exactly one place:
 *
 * - a rule (`raft-R3`, `K4`) where a list item or a heading of a document begins with it;
 * - a scenario in the first comment of its transcript.
 */
import { existsSync, readFileSync } from "node:fs";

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
  // Only check citations whose prefix belongs to a defined rule, because other words look like rule ids (`T-SQL99`).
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
  return texts
    .filter(([file, text]) => file.endsWith(".script.txt") && !text.startsWith("# "))
    .map(([file]) => [file, "must begin with a comment that describes its scenario"]);
}
