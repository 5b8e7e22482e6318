/**
 * Node's hooks for loading modules, and their uses for an ES module that is an entry file, or that CommonJS code
 * requires.
 */

import fs from "node:fs";
import { registerHooks } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";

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
 * Makes the ES module that Node is about to load from `url` see itself as the main program: `import.meta.main` is true,
 * and `import.meta.url` lacks the query that `modules.ts` has added, so that it matches `process.argv[1]`.
 *
 * Only a module's own code can reach its `import.meta`. We append that code, because code at the front would shift the
 * positions in source maps. It still runs first, since Node hoists both the function and the import that calls it.
 */
export function loadAsMain(url: string): void {
  const plainUrl = JSON.stringify(url.split("?")[0]);
  const caller = inline(`import { quorateSetMain } from ${JSON.stringify(url)}; quorateSetMain();`);
  const addition = `
    ;import ${JSON.stringify(caller)};
    export function quorateSetMain() { Object.assign(import.meta, { main: true, url: ${plainUrl} }); }`;
  const hooks = registerHooks({
    load(name, context, next) {
      if (name !== url) return next(name, context);
      hooks.deregister();
      const loaded = next(name, context);
      if (loaded.format?.startsWith("module") !== true) return loaded;
      return { ...loaded, source: Buffer.from(loaded.source as string | Uint8Array).toString() + addition };
    },
  });
}

/** Returns a URL from which Node imports the given source text. */
export function inline(source: string): string {
  return `data:text/javascript,${encodeURIComponent(source)}`;
}

/**
 * Returns what `require` would for an ES module, but from the copy that belongs to the process `id`.
 *
 * `require` ignores the query that `modules.ts` adds to a URL, and would give all hosts the same copy. So we require a
 * wrapper module that exists only in memory, has a new name for each process, and imports the file.
 *
 * Returns `undefined` if a loader such as tsx looks for the wrapper on the disk. Such a loader compiles ES modules to
 * CommonJS, so that a plain `require` gives each process its own copy.
 */
export function requireThroughImport(file: string, id: number, require: (name: string) => unknown): unknown {
  const requireWrapper = (kind: string, source: string): unknown => {
    const wrapper = `${file}.${kind}-${id}.mjs`;
    const url = pathToFileURL(wrapper).href;
    const hooks = registerHooks({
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
    } catch (error) {
      if ((error as NodeJS.ErrnoException | undefined)?.path === wrapper) return undefined;
      throw error;
    } finally {
      hooks.deregister();
    }
  };
  const from = `from ${JSON.stringify(pathToFileURL(file).href)};`;
  // `export *` leaves out the default export, and naming a default export that does not exist is an error.
  const names = requireWrapper("names", `export * as all ${from}`) as { all: object } | undefined;
  if (names === undefined) return undefined;
  return requireWrapper("exports", `export * ${from} ${"default" in names.all ? `export { default } ${from}` : ""}`);
}
