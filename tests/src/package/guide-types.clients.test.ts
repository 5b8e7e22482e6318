/**
 * Compiles every TypeScript block of the users' documentation and every example, against the packed package and the
 * real third-party types.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { parseSync, Visitor } from "oxc-parser";

import { compile, type Source } from "./compile.ts";
import { blocksOf } from "./documented-code.ts";
import { modulesOf, PAGES } from "./guide-modules.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const MODULES = PAGES.flatMap(modulesOf);
/** The paths of all files in `examples`, without those that Git ignores, such as installed packages and bundles. */
const EXAMPLE_FILES = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", "examples"], {
  cwd: ROOT,
  encoding: "utf8",
}).split("\n");
const EXAMPLES = EXAMPLE_FILES.filter((file) => file.endsWith(".ts")).map(read);
/**
 * Everything that is compiled. The test of the ORMs' types is here because it needs the same packages as the guides.
 */
const SOURCES: readonly Source[] = [...MODULES, ...EXAMPLES, read("tests/orms/types.ts")];
/** Matches the error for an export whose inferred type another package keeps private. */
const FOREIGN_TYPE = /TS2883.*node_modules\/(abstract-level|viem|socket\.io)\//;

test("every block compiles strictly in the context of its page, and so does every example", async (t) => {
  const installed = new InstalledPackage();
  t.after(() => installed.remove());
  await installed.install();
  const projects = EXAMPLE_FILES.filter((file) => file.endsWith("/package.json")).map((file) => path.dirname(file));
  const errors = (await compile(installed, SOURCES, projects)).flatMap(({ file, line, text, whole }) => {
    const module = MODULES.find((each) => each.file === file);
    if (module === undefined) return whole;
    // Only this test exports those values, to pass them on to the later blocks of their page.
    if (FOREIGN_TYPE.test(text)) return [];
    return `${module.page}:${module.block.line + line - 1}: ${text}`;
  });
  assert.equal(errors.join(""), "");
});

test("no block or example gets past the compiler with any, a cast or a non-null assertion", () => {
  assert.deepEqual(
    MODULES.filter(evades).map(({ page, block }) => `${page}:${block.line}`),
    [],
  );
  assert.deepEqual(
    EXAMPLES.filter(evades).map(({ file }) => file),
    [],
  );
});

test("only configuration files are in JavaScript", () => {
  const scripts = PAGES.flatMap((page) => {
    return blocksOf(page)
      .filter(
        ({ language, code }) => /^(m?js|javascript|typescript)$/.test(language) && !/^\/\/.*\.config\./.test(code),
      )
      .map(({ line }) => `${page}:${line}`);
  });
  assert.deepEqual([...scripts, ...EXAMPLE_FILES.filter((file) => /\.[cm]?js$/.test(file))], []);
});

function read(file: string): Source {
  return { file, source: fs.readFileSync(path.join(ROOT, file), "utf8") };
}

function evades({ file, source }: Source): boolean {
  let isFound = /@ts-(ignore|nocheck)/.test(source);
  new Visitor({
    TSAnyKeyword: () => (isFound = true),
    TSNonNullExpression: () => (isFound = true),
    TSAsExpression: ({ end }) => (isFound ||= !source.slice(0, end).endsWith("as const")),
  }).visit(parseSync(file, source).program);
  return isFound;
}
