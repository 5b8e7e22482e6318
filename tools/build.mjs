/**
 * The one build of the product. `npm start`, the tests that start servers and the benchmarks run it from package/build,
 * and `npm run pack` copies it into the package. Decision 0050 gives the reasons. The working directory must be the
 * root.
 */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";

import { walk } from "./workspaces.mjs";

export const BUILD = "package/build";
/** Lists the files that went into the build. It is written last, so that an interrupted build is made again. */
const INPUTS = `${BUILD}/.inputs.json`;

/** Returns whether no input has changed since the last build. */
export function isBuilt() {
  if (!existsSync(INPUTS)) return false;
  const { beganMs, files } = JSON.parse(readFileSync(INPUTS, "utf8"));
  return files.every((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs < beganMs);
}

/** The source files of the last build, also those of third parties. */
export function builtFrom() {
  return JSON.parse(readFileSync(INPUTS, "utf8")).files;
}

export async function build() {
  const beganMs = Date.now();
  // These modules need the bundler, which `setup.mjs` may have installed only after it has loaded this file.
  const [{ writeServerCode }, { writeSite }] = await Promise.all([
    import("./build/server-code.mjs"),
    import("./build/site.mjs"),
  ]);
  rmSync(BUILD, { recursive: true, force: true });
  const sources = await Promise.all([writeServerCode(BUILD), writeSite(`${BUILD}/site`)]);
  const files = new Set([...sources.flat(), ...walk("tools/build"), "package/package.json", "package-lock.json"]);
  writeFileSync(INPUTS, JSON.stringify({ beganMs, files: [...files] }));
}
