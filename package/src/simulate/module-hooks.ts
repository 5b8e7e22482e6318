/** Node's hooks for loading modules, and a way to apply them to an ES module that CommonJS code requires. */

import fs from "node:fs";
import Module from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";

type Hook<Context, Result> = (
  name: string,
  context: Context,
  next: (name: string, context: Context) => Result,
) => Result & { readonly format?: string; readonly shortCircuit?: boolean };

export interface Hooks {
  resolve: Hook<{ readonly conditions: Iterable<string>; readonly parentURL?: string }, { readonly url: string }>;
  load?: Hook<unknown, { readonly source: unknown }>;
}

type Register = (hooks: Hooks) => { deregister(): void };

/** Node has had this function since version 22.15. */
export const registerHooks: Register | undefined = (Module as { registerHooks?: Register }).registerHooks;

/** Whether a file's extension or its nearest package.json declares the file to be an ES module. */
export function isEsModule(file: string): boolean {
  if (!file.endsWith(".js")) return file.endsWith(".mjs");
  for (let folder = path.dirname(file); path.basename(folder) !== "node_modules"; folder = path.dirname(folder)) {
    const manifest = path.join(folder, "package.json");
    if (fs.existsSync(manifest))
      return (JSON.parse(fs.readFileSync(manifest, "utf8").trim()) as { type?: string }).type === "module";
    if (folder === path.dirname(folder)) break;
  }
  return false;
}

/**
 * Returns what `require` would for an ES module, but from the copy that belongs to the process `id`.
 *
 * `require` ignores the query that `modules.ts` adds to a URL, and would give all hosts the same copy. So we require a
 * wrapper module that exists only in memory, has a new name for each process, and imports the file.
 */
export function requireThroughImport(file: string, id: number, require: (name: string) => unknown): unknown {
  const requireWrapper = (kind: string, source: string): unknown => {
    const wrapper = `${file}.${kind}-${id}.mjs`;
    const url = pathToFileURL(wrapper).href;
    const hooks = registerHooks!({
      resolve: (name, context, next) => (name === wrapper ? { url, shortCircuit: true } : next(name, context)),
      load(name, context, next) {
        if (name !== url) return next(name, context);
        // The modules that the wrapper imports must load as usual, and a load hook can change how Node runs CommonJS.
        hooks.deregister();
        return { source, format: "module", shortCircuit: true };
      },
    });
    try {
      return require(wrapper);
    } finally {
      hooks.deregister();
    }
  };
  const from = `from ${JSON.stringify(pathToFileURL(file).href)};`;
  // `export *` leaves out the default export, and naming a default export that does not exist is an error.
  const { all } = requireWrapper("names", `export * as all ${from}`) as { all: object };
  return requireWrapper("exports", `export * ${from} ${"default" in all ? `export { default } ${from}` : ""}`);
}
