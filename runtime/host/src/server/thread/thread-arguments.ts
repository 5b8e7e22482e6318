import { createRequire } from "node:module";

/**
 * Returns the Node options (`execArgv`) for a worker thread that runs a node or a service.
 *
 * Such a thread does not inherit the application's options, because loaders and instrumentation are meant for the
 * application's own code. Yarn's Plug'n'Play is the exception: without its hook, a thread can find no package.
 */
export function threadArguments(): string[] {
  if (process.versions["pnp"] === undefined) return [];
  return ["--require", createRequire(import.meta.url).resolve("pnpapi")];
}
