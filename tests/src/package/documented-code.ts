/** Turns the code in guides and docstrings into programs that assert the results stated in their comments. */

import fs from "node:fs";
import path from "node:path";

import { ROOT } from "./installed-package.ts";

const { exports } = JSON.parse(fs.readFileSync(path.join(ROOT, "package/package.json"), "utf8"));
/** The package's entry points (`quorate`, `quorate/clocks` and so on), except those that need an optional package. */
export const ENTRY_POINTS: readonly string[] = Object.keys(exports)
  .filter((subpath) => !["./package.json", "./pg", "./mysql2", "./socket.io"].includes(subpath))
  .map((subpath) => `quorate${subpath.slice(1)}`);

export const LIBRARIES: readonly string[] = ["blockchain", "clocks", "commit", "consensus", "crdt", "gossip", "lab"];

/** The blocks of code in a page. */
export function blocksOf(file: string): readonly string[] {
  const page = fs.readFileSync(path.join(ROOT, file), "utf8");
  return Array.from(page.matchAll(/^```(?:js|ts)\n(.*?)^```/gms), ([, code]) => code!);
}

/**
 * Rewrites each line of the form `expression; // literal` into an assertion that the two are equal. The expression may
 * be wrapped in `console.log`. The resulting code imports no Node module.
 */
export function withChecks(code: string): string {
  const line = /^ *(?:console\.log\((.+)\)|(.+)); \/\/ ((?:[\d"'[{]|true|false).*)$/gm;
  const checked = code.replaceAll(line, (_, logged?: string, plain?: string, literal?: string) => {
    return `expectSame(${logged ?? plain}, ${literal});`;
  });
  return `${checked}
    function expectSame(...values) {
      const [actual, expected] = values.map((value) => JSON.stringify(value));
      if (actual !== expected) throw new Error(actual + " instead of " + expected);
    }`;
}

/** The blocks of the CRDT guide that need no network. They build on each other. */
export function crdtGuide(): string {
  const blocks = blocksOf("docs/guides/crdts.md");
  return blocks.filter((code) => !code.includes("WebSocket")).join("\n");
}

/** Returns the examples of the libraries from the guides, keyed by file names such as `clocks-1.mjs`. */
export function guideExamples(): ReadonlyMap<string, string> {
  const blocks = [...blocksOf("docs/guides/libraries.md"), crdtGuide()];
  return new Map(blocks.map((code, i) => [`${/quorate\/(\w+)/.exec(code)![1]}-${i}.mjs`, withChecks(code)]));
}

/** The files of a recipe: the code blocks of a page that begin with their path in a comment, keyed by that path. */
export function filesOf(page: string): ReadonlyMap<string, string> {
  return new Map(
    blocksOf(page).flatMap((code) => {
      const [, file] = /^\/\/ (\S+\.\w+)\n/.exec(code) ?? [];
      return file === undefined ? [] : [[file, code]];
    }),
  );
}
