/** Loads the commands from the bundles that tools/bundle.mjs generates, reusing V8's code cache from an earlier run. */

import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import vm from "node:vm";

const directory = fileURLToPath(new URL("../dist/bundle", import.meta.url));

/**
 * Compiles a bundle, which is a CommonJS module wrapped in a function. Returns undefined if the file is missing, as it
 * is during a build.
 * @param cache - See {@link cacheOf}.
 */
export function compileBundle(name, cache) {
  const file = path.join(directory, `${name}.cjs`);
  // Bundles contain only ASCII, so decoding them as Latin-1 is safe.
  const source = read(file)?.toString("latin1");
  if (source === undefined) return undefined;
  return new vm.Script(source, { filename: file, cachedData: read(cache) });
}

/**
 * Runs a bundle and returns its exports. Returns undefined if the bundle is missing or older than the compiled sources.
 */
export function loadBundle(name) {
  const cache = cacheOf(name);
  if (cache === undefined) return undefined;
  const script = compileBundle(name, cache);
  if (script === undefined) return undefined;
  const file = path.join(directory, `${name}.cjs`);
  const loaded = { exports: {} };
  const require = createRequire(file);
  const commonJs = [loaded.exports, require, loaded, file, directory];
  // Pass `Buffer` and `performance` as arguments, because Node defines these globals with getters that would run on
  // every use.
  script.runInThisContext()(...commonJs, importModule, Buffer, performance);
  if (process.env["QUORATE_SAVE_CODE"] === "1") {
    // Save the code cache at exit, so that it contains every function that was used.
    process.once("exit", () => {
      // Write and then rename, because V8 does not detect a partly written cache.
      writeFileSync(`${cache}.${process.pid}`, script.createCachedData(), { flush: true });
      renameSync(`${cache}.${process.pid}`, cache);
    });
  }
  return loaded.exports;
}

/**
 * Returns the path of a bundle's code cache, or undefined if the bundle is missing or out of date. Each build gets its
 * own cache file, because V8 validates a cache only by the length of the source.
 */
export function cacheOf(name) {
  const manifest = path.join(directory, "builds.json");
  const text = read(manifest);
  // The manifest is written last, so the bundles are incomplete if it is missing.
  if (text === undefined) return undefined;
  const { id, builds } = JSON.parse(text.toString());
  const bundledMs = statSync(manifest).mtimeMs;
  const builtMs = (build) => statSync(path.resolve(directory, build), { throwIfNoEntry: false })?.mtimeMs;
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
