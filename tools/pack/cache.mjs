/**
 * Keeps the last tarball for the tests. A dozen test files install the package, and each would otherwise spend many
 * seconds on packing the same build again. `npm run pack` never uses this cache.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import path from "node:path";

import { workspaces } from "../workspaces.mjs";

const CACHE = "node_modules/.cache/quorate-pack";
/** What the package is made from, besides the workspaces. The lock file stands for all third-party code. */
const OTHER_INPUTS = ["tools", "deploy", "docs", "examples", "package-lock.json", "LICENSE"];
/** Files that never go into the package, so that work on a test does not invalidate the cache. */
const IGNORED = /^(tests|bench|testkit)$|\bnode_modules$|\.(test|fixture)\.|\.tsbuildinfo$|\.inputs\.json$/;

/**
 * Returns the path of a tarball of the current build. The working directory must be the root.
 *
 * @param pack - Writes a new tarball into the directory that it is given. It is called only if an input has changed.
 * @param settings - Any other values that affect the tarball. They must be JSON.
 */
export async function cachedTarball(pack, settings) {
  const key = hashOfInputs(settings);
  const entry = path.join(CACHE, key);
  if (!existsSync(entry)) {
    mkdirSync(CACHE, { recursive: true });
    const draft = mkdtempSync(`${entry}-`);
    try {
      await pack(draft);
      if (hashOfInputs(settings) !== key) throw new Error("files changed during packing: try again");
      // The entry appears in one step, so that a test that runs at the same time never sees half a tarball.
      renameSync(draft, entry);
    } catch (error) {
      rmSync(draft, { recursive: true, force: true });
      // If the entry exists now, another test has packed the same inputs first.
      if (!existsSync(entry)) throw error;
    }
    for (const old of readdirSync(CACHE).filter((name) => !name.startsWith(key))) {
      rmSync(path.join(CACHE, old), { recursive: true, force: true });
    }
  }
  return path.join(entry, readdirSync(entry)[0]);
}

/** Hashes the names and contents of all inputs. Modification times would miss a file that was restored from a copy. */
function hashOfInputs(settings) {
  const hash = createHash("sha256").update(JSON.stringify(settings));
  const pages = readdirSync(".").filter((name) => name.endsWith(".md"));
  for (const file of [...workspaces(), ...OTHER_INPUTS, ...pages].flatMap(filesAt)) {
    const content = readFileSync(file);
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest("hex").slice(0, 32);
}

function filesAt(place) {
  if (IGNORED.test(place)) return [];
  if (!statSync(place).isDirectory()) return [place];
  return readdirSync(place).flatMap((name) => filesAt(path.join(place, name)));
}
