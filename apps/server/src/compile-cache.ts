/**
 * Node's compile cache, which keeps V8's bytecode between the starts of a node. Deno has none, so these calls do
 * nothing there. The cache is in `NODE_COMPILE_CACHE`, or else in the temporary directory. A node that cannot write
 * there just starts without it.
 */

import module from "node:module";

const cache: Partial<typeof module> = module;

/**
 * Uses the cache for the modules that this thread loads from now on. A worker thread does not inherit that from its
 * parent.
 */
export function useCompileCache(): void {
  cache.enableCompileCache?.();
}

/**
 * Writes what this thread has compiled so far. Node would write it only when the thread exits, so a node that is killed
 * would never have a cache. Call it before changing a flag of V8, because V8 rejects code that was saved under other
 * flags.
 */
export function saveCompileCache(): void {
  cache.flushCompileCache?.();
}
