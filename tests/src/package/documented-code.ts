/**
 * Reads the code blocks of the documentation, for the tests that run them, for the compiler and for the site. It also
 * turns examples into programs that assert the results stated in their comments.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { ROOT } from "./installed-package.ts";

const { exports } = JSON.parse(fs.readFileSync(path.join(ROOT, "package.json"), "utf8"));
/** The package's entry points (`quorate`, `quorate/clocks` and so on), except those that need an optional package. */
export const ENTRY_POINTS: readonly string[] = Object.keys(exports)
  .filter((subpath) => !["./package.json", "./types/*.js", "./socket.io"].includes(subpath))
  .map((subpath) => `quorate${subpath.slice(1)}`);

export const LIBRARIES: readonly string[] = ["blockchain", "clocks", "commit", "consensus", "crdt", "gossip", "lab"];

export interface Block {
  /**
   * The language after the opening fence, such as `ts` or `sh`. It is `given` for a comment `<!-- given … -->`, whose
   * TypeScript declares the names that a page leaves to its reader.
   */
  readonly language: string;
  readonly code: string;
  /** The number of the page's line on which the code begins. */
  readonly line: number;
  /** The nearest heading above the block. */
  readonly heading: string;
  /** The file that the block names in a comment on its first line, as in `// pay.ts` or `// pay.ts: what it does`. */
  readonly file: string | undefined;
  /** Whether a comment `<!-- FILE#REGION -->` above the block marks it as a copy of our own source code. */
  readonly isExcerpt: boolean;
  /** What the code prints, if a `text` block follows it directly. */
  readonly output: string | undefined;
}

const HEADING = /^#+ (?<title>[^\n]+)/;
const FENCED = /^(?<excerpt><!-- \S+#\S+ -->\n+)?(?<indent> *)```(?<language>\w*)\n(?<code>.*?)^ *```$/;
const GIVEN = /^<!-- given\n(?<given>.*?)^-->/;
const PART = new RegExp([HEADING, FENCED, GIVEN].map(({ source }) => source).join("|"), "gms");

/** Returns all blocks of a page, whose path is relative to the repository's root. */
export function blocksOf(page: string): readonly Block[] {
  const text = fs.readFileSync(path.join(ROOT, page), "utf8");
  const blocks: Block[] = [];
  let heading = "";
  for (const { 0: whole, index, groups = {} } of text.matchAll(PART)) {
    const { title, excerpt = "", indent = "", language = "given", given = "", code: indented = given } = groups;
    heading = title ?? heading;
    if (title !== undefined) continue;
    const code = indented.replaceAll(new RegExp(`^${indent}`, "gm"), "");
    blocks.push({
      language,
      code,
      line: text.slice(0, index + excerpt.length).split("\n").length + 1,
      heading,
      file: /^\/\/ (\S+\.m?[jt]s)[:\n]/.exec(code)?.[1],
      isExcerpt: excerpt !== "",
      output: /^\n\n```text\n(.*?)\n```/s.exec(text.slice(index + whole.length))?.[1],
    });
  }
  return blocks;
}

/** Returns the code of a page's TypeScript blocks. */
export function codeOf(page: string): readonly string[] {
  return blocksOf(page).flatMap(({ language, code }) => (language === "ts" ? [code] : []));
}

/** Returns the code of the first block below a heading. */
export function exampleOf(heading: string, page: string = "README.md"): string {
  const block = blocksOf(page).find((each) => each.heading === heading && each.language !== "given");
  return block?.code ?? assert.fail(`${page} has no example "${heading}"`);
}

/** Returns the code of the only block of a page that contains a text. */
export function blockWith(text: string, page: string): string {
  const blocks = blocksOf(page).filter(({ language, code }) => language !== "given" && code.includes(text));
  assert.equal(blocks.length, 1, `blocks of ${page} that contain "${text}"`);
  return blocks[0]!.code;
}

/** Returns the whole files that a page shows, keyed by their paths. */
export function filesOf(page: string): ReadonlyMap<string, string> {
  return new Map(
    blocksOf(page).flatMap(({ language, file, code }) => {
      return file === undefined || language === "given" ? [] : [[file, code]];
    }),
  );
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

/** The blocks of the CRDT guide that need neither a network nor a browser. They build on each other. */
function crdtGuide(): string {
  const blocks = codeOf("docs/guides/crdts.md");
  return blocks.filter((code) => !/WebSocket|openStoredReplica|indexedDB/.test(code)).join("\n");
}

/** Returns the examples of the libraries from the guides, keyed by file names such as `clocks-1.mts`. */
export function guideExamples(): ReadonlyMap<string, string> {
  const blocks = [...codeOf("docs/guides/libraries.md"), crdtGuide()];
  return new Map(blocks.map((code, i) => [`${/quorate\/(\w+)/.exec(code)![1]}-${i}.mts`, withChecks(code)]));
}
