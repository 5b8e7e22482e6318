/** The code in pages and docstrings, as programs that check the results in their comments. */

import fs from "node:fs";
import path from "node:path";

import { ROOT } from "./installed-package.ts";

const { exports } = JSON.parse(fs.readFileSync(path.join(ROOT, "package/package.json"), "utf8"));
/** What programs import: `quorate`, `quorate/clocks` and so on, without those that need a driver. */
export const ENTRY_POINTS: readonly string[] = Object.keys(exports)
  .filter((subpath) => !["./package.json", "./pg", "./mysql2"].includes(subpath))
  .map((subpath) => `quorate${subpath.slice(1)}`);

export const LIBRARIES: readonly string[] = [
  "blockchain",
  "clocks",
  "commit",
  "consensus",
  "crdt",
  "gossip",
  "lab",
];

/** The blocks of code in a page. */
export function blocksOf(file: string): readonly string[] {
  const page = fs.readFileSync(path.join(ROOT, file), "utf8");
  return Array.from(page.matchAll(/^```(?:js|ts)\n(.*?)^```/gms), ([, code]) => code!);
}

/** A line `expression; // literal` throws unless both are equal, also within `console.log`. The result needs no module of Node. */
export function withChecks(code: string): string {
  const line = /^(?:console\.log\((.+)\)|(.+)); \/\/ ((?:[\d"'[{]|true|false).*)$/gm;
  const checked = code.replaceAll(line, (_, logged?: string, plain?: string, literal?: string) => {
    return `expectSame(${logged ?? plain}, ${literal});`;
  });
  return `${checked}
    function expectSame(...values) {
      const [actual, expected] = values.map((value) => JSON.stringify(value));
      if (actual !== expected) throw new Error(actual + " instead of " + expected);
    }`;
}

/** The examples of the guide to the libraries, by the name of a file for each. */
export function guideExamples(): ReadonlyMap<string, string> {
  const blocks = blocksOf("docs/guides/libraries.md");
  return new Map(
    blocks.map((code) => [`${/quorate\/(\w+)/.exec(code)![1]}.mjs`, withChecks(code)]),
  );
}
