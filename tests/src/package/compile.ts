/** Type-checks a user's code against the packed package and the real third-party types. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { peerFile } from "@quorate/testkit/peers/installed";

import { COMPILER_OPTIONS, type GuideModule } from "./guide-modules.ts";
import { type InstalledPackage, ROOT } from "./installed-package.ts";
import { linkImports } from "./run-block.ts";

export type Source = Pick<GuideModule, "file" | "source">;

export interface CompilerError {
  /** The file's path in the project. It is empty for an error that concerns no file. */
  readonly file: string;
  readonly line: number;
  /** The message without the position. */
  readonly text: string;
  /** The error as the compiler has printed it. */
  readonly whole: string;
}

/** The code of TypeScript's error for syntax that Node cannot strip. */
const NOT_ERASABLE = "TS1294";

/**
 * Writes the sources into the package's project, and returns the compiler's errors.
 *
 * @param projects - The folders of the examples that have a package.json. Each is compiled against its own
 *   dependencies, which the peer of the same name has installed.
 */
export async function compile(
  installed: InstalledPackage,
  sources: readonly Source[],
  projects: readonly string[],
): Promise<readonly CompilerError[]> {
  const files = sources.map(({ file, source }) => installed.write(file, source));
  for (const project of projects) {
    // The NestJS shop shares the guides' packages, because the types of two copies of TypeORM do not match.
    if (project.includes("nestjs")) continue;
    const folder = path.join(installed.directory, project);
    fs.symlinkSync(peerFile(path.basename(folder), "node_modules"), path.join(folder, "node_modules"));
  }
  installed.write("tsconfig.json", JSON.stringify({ compilerOptions: COMPILER_OPTIONS, files }));
  linkImports(installed.directory, sources.map(({ source }) => source).join("\n"));
  const { status, stdout } = await installed.shell(`node ${ROOT}/node_modules/typescript/bin/tsc --pretty false`);
  assert.ok(status === 0 || stdout !== "", "the compiler has run");
  return stdout.split(/^(?=\S)/m).flatMap((whole) => {
    const [, file = "", line, text = ""] = /^(\S+)\((\d+),\d+\): (.*)/s.exec(whole) ?? [];
    const source = sources.find((each) => each.file === file)?.source ?? "";
    // NestJS needs the compiler for its decorators, so its classes may have parameter properties as well.
    if (whole === "" || (text.includes(NOT_ERASABLE) && /^\s*@\w+\(/m.test(source))) return [];
    return { file, line: Number(line), text, whole };
  });
}
