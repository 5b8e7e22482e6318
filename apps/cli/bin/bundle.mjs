/**
 * Loads commands from the files that tools/bundle.mjs makes of the build, with the code cache of an earlier run.
 */

import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import vm from "node:vm";

const directory = fileURLToPath(new URL("../dist/bundle", import.meta.url));

/**
 * A bundle as a function around a CommonJS module; undefined while a build replaces the bundles.
 * @param cache - See {@link cacheOf}.
 */
export function compileBundle(name, cache) {
  const file = path.join(directory, `${name}.cjs`);
  // It contains only ASCII.
  const source = read(file)?.toString("latin1");
  if (source === undefined) return undefined;
  return new vm.Script(source, { filename: file, cachedData: read(cache) });
}

/** The exports of a bundle; undefined if there is none, or if the build is newer. */
export function loadBundle(name) {
  const cache = cacheOf(name);
  if (cache === undefined) return undefined;
  const script = compileBundle(name, cache);
  if (script === undefined) return undefined;
  const file = path.join(directory, `${name}.cjs`);
  const loaded = { exports: {} };
  const require = createRequire(file);
  const commonJs = [loaded.exports, require, loaded, file, directory];
  // Node defines these two globals by getters, which each use on a hot path would call.
  script.runInThisContext()(...commonJs, importModule, Buffer, performance);
  if (process.env["QUORATE_SAVE_CODE"] === "1") {
    // At exit, so that the code cache contains all functions that were used.
    process.once("exit", () => {
      // V8 does not detect a damaged cache.
      writeFileSync(`${cache}.${process.pid}`, script.createCachedData(), { flush: true });
      renameSync(`${cache}.${process.pid}`, cache);
    });
  }
  return loaded.exports;
}

/**
 * The file for the code cache of a bundle; undefined if there is no bundle, or if the build is newer. V8 only compares the lengths
 * of sources, so each build has a file of its own.
 */
export function cacheOf(name) {
  const manifest = path.join(directory, "builds.json");
  const text = read(manifest);
  // Written last: without it the bundles are incomplete.
  if (text === undefined) return undefined;
  const { id, builds } = JSON.parse(text.toString());
  const bundledMs = statSync(manifest).mtimeMs;
  const builtMs = (build) =>
    statSync(path.resolve(directory, build), { throwIfNoEntry: false })?.mtimeMs;
  const isCurrent = builds.every((build) => builtMs(build) < bundledMs);
  return isCurrent ? path.join(directory, `${name}.${id}.${process.version}.cache`) : undefined;
}

/** Loads a module that is not in the bundle. Code from a cache cannot use `import()`. */
async function importModule(specifier) {
  const isLocal = specifier.startsWith(".");
  return import(isLocal ? new URL(specifier, pathToFileURL(`${directory}${path.sep}`)) : specifier);
}

function read(path) {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}
