/**
 * Locates the files of the package that a program does not import: worker threads, the command, the web pages and lmdb.
 */

import { fileURLToPath } from "node:url";

/** The bundler defines this constant (tools/build/server-code.mjs). The compiler's output does not have it. */
declare const IS_BUNDLED: true | undefined;

/**
 * Returns the path of a file of the build, such as `service-worker.js`. All modules of the build lie in one folder.
 * Unit tests run the compiler's output instead, and get the file from the build in their clone.
 */
export function builtFile(name: string): string {
  const folder = typeof IS_BUNDLED === "undefined" ? "../../../dist/" : "./";
  return fileURLToPath(new URL(folder + name, import.meta.url));
}
