/** `lmdb` is native code that takes some 50 ms to load, so a process loads it only when it has something to store. */

import { builtFile } from "@quorate/net/built-file";
import { createRequire } from "node:module";

import type * as Lmdb from "lmdb";

/** @throws Error if the package is not installed, or has no code for this platform. */
export function loadLmdb(): typeof Lmdb {
  // The build has its own copy of lmdb's JavaScript (tools/build/lmdb.mjs). `require` has no types.
  return createRequire(import.meta.url)(builtFile("lmdb/index.js")) as typeof Lmdb;
}
