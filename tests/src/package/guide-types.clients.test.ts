/** Compiles every TypeScript block of the users' documentation, against the packed package and the real third-party types. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { parseSync, Visitor } from "oxc-parser";

import { blocksOf } from "./documented-code.ts";
import { COMPILER_OPTIONS, type GuideModule, modulesOf, PAGES } from "./guide-modules.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const MODULES = PAGES.flatMap(modulesOf);
/** Files outside the workspaces that need the same packages as the guides. */
const PROGRAMS = ["examples/order-in-postgres.mts", "tests/orms/types.ts"];
/**
 * The folders with the packages that the guides import. The ORMs come first, because they accept only pools whose types are
 * from their own copy of a driver.
 */
const PLACES = [
  peerFile("orms", "node_modules"),
  path.join(ROOT, "node_modules"),
  ...["guide-types", "nestjs", "frameworks", "hocuspocus", "libraries", "opentelemetry", "subsquid", "tools"].map(
    (peer) => peerFile(peer, "node_modules"),
  ),
];
/** The code of TypeScript's error for syntax that Node cannot strip. */
const NOT_ERASABLE = "TS1294";
/** Matches the error for an export whose inferred type another package keeps private. */
const FOREIGN_TYPE = /TS2883.*node_modules\/(viem|socket\.io)\//;

test("every block compiles strictly in the context of its page", async (t) => {
  const installed = new InstalledPackage();
  t.after(() => installed.remove());
  await installed.install();
  const programs = PROGRAMS.map((file) => ({ file, source: fs.readFileSync(path.join(ROOT, file), "utf8") }));
  const files = [...MODULES, ...programs].map(({ file, source }) => installed.write(file, source));
  installed.write("tsconfig.json", JSON.stringify({ compilerOptions: COMPILER_OPTIONS, files }));
  const imported = MODULES.flatMap(
    ({ source }) => source.match(/(?<=from "|import\(")(@[\w-]+\/)?\w[\w.-]*(?=["/])/g) ?? [],
  );
  for (const name of new Set(["node", ...imported])) {
    for (const each of [name, `@types/${name}`]) link(installed, each);
  }
  const { status, stdout } = await installed.shell(`node ${ROOT}/node_modules/typescript/bin/tsc --pretty false`);
  const errors = stdout.split(/^(?=\S)/m).flatMap((error) => {
    const [, file, line, text = ""] = /^(\S+)\((\d+),\d+\): (.*)/s.exec(error) ?? [];
    const module = MODULES.find((each) => each.file === file);
    if (module === undefined) return error;
    // NestJS needs the compiler for its decorators, so its classes may have parameter properties as well.
    if (text.includes(NOT_ERASABLE) && /^\s*@\w+\(/m.test(module.source)) return [];
    // Only this test exports those values, to pass them on to the later blocks of their page.
    if (FOREIGN_TYPE.test(text)) return [];
    return `${module.page}:${module.block.line + Number(line) - 1}: ${text}`;
  });
  assert.equal(errors.join(""), "");
  assert.ok(status === 0 || stdout !== "", "the compiler has run");
});

test("no block gets past the compiler with any, a cast or a non-null assertion", () => {
  assert.deepEqual(
    MODULES.filter(evades).map(({ page, block }) => `${page}:${block.line}`),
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
  assert.deepEqual(scripts, []);
});

/** Links a package into the project from the first place that has it, if any does. */
function link(installed: InstalledPackage, name: string): void {
  const source = PLACES.map((place) => path.join(place, name)).find((each) => fs.existsSync(each));
  const target = path.join(installed.directory, "node_modules", name);
  if (source === undefined || fs.existsSync(target)) return;
  fs.mkdirSync(path.dirname(target), { recursive: true });
  fs.symlinkSync(source, target);
}

function evades({ file, source }: GuideModule): boolean {
  let isFound = /@ts-(ignore|nocheck)/.test(source);
  new Visitor({
    TSAnyKeyword: () => (isFound = true),
    TSNonNullExpression: () => (isFound = true),
    TSAsExpression: ({ end }) => (isFound ||= !source.slice(0, end).endsWith("as const")),
  }).visit(parseSync(file, source).program);
  return isFound;
}
