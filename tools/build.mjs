/**
 * The one build of the product. `npm start`, the tests that start servers and the benchmarks run it from `dist`, and
 * the package contains it as it is. Decision 0050 gives the reasons. The working directory must be the root.
 *
 * This file is also the manifest's `prepare` script, which npm runs before it packs a clone or installs from Git.
 */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";

import { walk } from "./workspaces.mjs";

const BUILD = "dist";
/** Lists the files that went into the build. It is written last, so that an interrupted build is made again. */
const INPUTS = `${BUILD}/.inputs.json`;

/** Returns whether no input has changed since the last build. */
export function isBuilt() {
  if (!existsSync(INPUTS)) return false;
  const { beganMs, files } = JSON.parse(readFileSync(INPUTS, "utf8"));
  return files.every((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs < beganMs);
}

export async function build() {
  const beganMs = Date.now();
  // This module needs the bundler, which `setup.mjs` may have installed only after it has loaded this file.
  const { writePackage } = await import("./build/package.mjs");
  rmSync(BUILD, { recursive: true, force: true });
  const files = new Set([...(await writePackage(BUILD)), ...walk("tools/build"), "package.json", "package-lock.json"]);
  writeFileSync(INPUTS, JSON.stringify({ beganMs, files: [...files] }));
}

if (import.meta.main && !isBuilt()) await build();
