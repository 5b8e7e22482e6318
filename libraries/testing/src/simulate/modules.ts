/**
 * Starts a host from an application's entry file, with its own copy of the application's modules. Packages are shared,
 * because loading them again would take far longer than a run.
 *
 * Node has one cache for each kind of module. It caches an ES module by its URL, so a hook adds the process's id to the
 * URL. It caches CommonJS modules in `require.cache`, so we swap the entries there whenever another process asks for
 * one.
 */

import fs from "node:fs";
import Module, { createRequire, registerHooks, type ResolveHookSync, isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { types } from "node:util";

import { type AppProcess, currentProcess } from "./app-process.ts";
import { inline, isEsModule, loadAsMain, requireThroughImport } from "./module-hooks.ts";
import { mainGlobal, type Patches } from "./patches.ts";

type Entries = readonly (readonly [file: string, module: NodeJS.Module | undefined])[];

const { cache } = createRequire(import.meta.url);
/** Quorate is always shared, also if it is linked from a folder outside of `node_modules`. */
const QUORATE = path.dirname(fileURLToPath(import.meta.url)) + path.sep;
/** Matches what we add to the URL of a process's own ES module. */
const START = /[?&]start=\d+/g;
const ON_LINKED = "quorate.onLinked";
/**
 * NestJS's adapter for TypeORM keeps a static list of all entities. If it were shared, `autoLoadEntities` would give
 * each start the classes of all earlier starts.
 */
const ALWAYS_OWN = ["@nestjs/typeorm"];

const copies = new WeakMap<AppProcess, OwnModules>();
/**
 * The entry files that have turned out to be CommonJS. We `require` those, because Node never frees what it has
 * imported.
 */
const commonJs = new Set<string>();
/** The copy whose modules are in `require.cache`, and the entries that had to make room for them. */
let active: { readonly copy: OwnModules; readonly displaced: Entries } | undefined;
let hooks: { deregister(): void } | undefined;

/** One process's copy of the application. */
export class OwnModules {
  readonly file: string;
  readonly argv: string[];
  /** The CommonJS modules, while they are not in `require.cache`. */
  entries: Entries = [];
  /** Whether Node has resolved the entry file's URL. It loads the file only after the first resolution. */
  isEntryResolved = false;
  onLinked: () => void = () => {};
  private readonly packages: readonly string[];

  constructor(file: string, ownPackages: readonly string[]) {
    this.file = file;
    this.argv = [process.execPath, file];
    this.packages = [...ALWAYS_OWN, ...ownPackages].map((name) => path.join("node_modules", name, path.sep));
  }

  includes(file: string): boolean {
    const at = file.lastIndexOf("node_modules");
    const isOwn = at < 0 ? !file.startsWith(QUORATE) : this.packages.some((folder) => file.startsWith(folder, at));
    // A native addon cannot be loaded twice.
    return file === this.file || (isOwn && !file.endsWith(".node"));
  }

  /** Runs the entry file, and resolves when its top-level code has ended. */
  async load(process: AppProcess): Promise<void> {
    copies.set(process, this);
    const { world, id } = process;
    const { file } = this;
    hooks ??= registerHooks({ resolve });
    if (commonJs.has(file)) return void createRequire(file)(file);
    // Virtual time must stand still while Node reads the files, but not during a top-level `await`. Node runs no module
    // until it has read them all, so a module that comes before the entry file can tell us when that is.
    const linked = new Promise<void>((done) => (this.onLinked = done));
    const first = inline(`globalThis[Symbol.for("${ON_LINKED}")](); // ${id}`);
    const imports = [first, pathToFileURL(file).href].map((url) => `import ${JSON.stringify(url)};`);
    const loaded = import(inline(imports.join("")));
    world.waitFor(Promise.race([linked, loaded]));
    await loaded;
    if (active?.copy === this && file in cache) commonJs.add(file);
  }
}

/**
 * Returns the real path of an entry file.
 * @throws TypeError if the file or one of `ownPackages` does not exist, or if the test runs under Jest.
 */
export function entryFile(entry: string | URL, ownPackages: readonly string[] = []): string {
  if (globalThis !== mainGlobal) {
    throw new TypeError(
      'Jest loads modules by itself, so start the host with a function: () => jest.isolateModules(() => require("./server"))',
    );
  }
  const file = String(entry).startsWith("file:") ? fileURLToPath(String(entry)) : path.resolve(String(entry));
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new TypeError(`there is no entry file ${file}`);
  const realFile = fs.realpathSync(file);
  for (const name of ownPackages) {
    const folders = createRequire(realFile).resolve.paths(name) ?? [];
    if (folders.some((folder) => fs.existsSync(path.join(folder, name)))) continue;
    throw new TypeError(
      `ownPackages names "${name}", which is not installed for ${file}. Check the spelling. If only another package depends on it, add it to your devDependencies.`,
    );
  }
  return realFile;
}

export function patchModules(patches: Patches): void {
  patches.set(mainGlobal, Symbol.for(ON_LINKED), () => currentCopy()?.onLinked());
  // Many entry files start their server only if `process.argv[1]` or `require.main` says that they are the main
  // program. Node takes `require.main` from `process.mainModule`.
  patches.divertObject(process, "argv", (host) => copies.get(host)?.argv);
  patches.divertValue(process, "mainModule", (host) => cache[copies.get(host)?.file ?? ""]);
  const original = Reflect.get(Module.prototype, "require");
  patches.set(Module.prototype, "require", function (this: NodeJS.Module, name: string): unknown {
    if (isBuiltin(name)) return original.call(this, name);
    const copy = currentCopy();
    activate(copy);
    const file = copy && resolvedFile(this, name);
    if (file === undefined || copy?.includes(file) !== true) return original.call(this, name);
    if (isEsModule(file)) {
      const imported = requireThroughImport(file, currentProcess()!.id, (wrapper) => original.call(this, wrapper));
      if (imported !== undefined) return imported;
    }
    try {
      const exported: unknown = original.call(this, name);
      if (!types.isModuleNamespaceObject(exported)) return exported;
    } catch (error) {
      if (name !== copy.file || (error as NodeJS.ErrnoException).code !== "ERR_REQUIRE_ASYNC_MODULE") throw error;
    }
    throw new TypeError(
      `${name} is an ES module, which require can load anew only from a .mjs file, or from a .js file with "type": "module" in its package.json. Otherwise, load it with import.`,
    );
  });
  patches.onRestore(() => {
    activate(undefined);
    hooks?.deregister();
    hooks = undefined;
  });
}

/** Returns the file that `require(name)` would load in the module `parent`, or `undefined` if there is none. */
function resolvedFile(parent: NodeJS.Module, name: string): string | undefined {
  try {
    return createRequire(parent.filename).resolve(name);
  } catch {
    // The caller goes on to Node's own `require`, which reports the missing module in the way that programs expect.
    return undefined;
  }
}

function currentCopy(): OwnModules | undefined {
  const process = currentProcess();
  return process && copies.get(process);
}

/** Removes our additions from the URLs in a stack trace, so that the traces of two runs can be compared. */
export function withoutStarts(text: string): string {
  return text.replaceAll(START, "");
}

const resolve: ResolveHookSync = (specifier, context, next) => {
  const resolved = next(specifier, context);
  if (!context.conditions.includes("import")) return resolved;
  const copy = currentCopy();
  if (copy !== undefined && resolved.url === "node:process" && context.parentURL?.match(START)) {
    // A built-in module exports one value to all importers, so `import { pid }` needs a module for this process.
    const source = `export * from "node:process"; export { default } from "node:process"; export const pid = ${process.pid};`;
    return { url: inline(source) };
  }
  if (!resolved.url.startsWith("file:")) return resolved;
  // The imported file may be CommonJS.
  activate(copy);
  if (copy?.includes(fileURLToPath(resolved.url)) !== true) return resolved;
  const url = new URL(resolved.url);
  url.searchParams.set("start", String(currentProcess()!.id));
  if (!copy.isEntryResolved && fileURLToPath(url) === copy.file) {
    copy.isEntryResolved = true;
    // A load hook can change how Node runs CommonJS, so we use one only for a file that may need it.
    if (resolved.format !== "commonjs" && fs.readFileSync(copy.file).includes("import.meta")) loadAsMain(url.href);
  }
  return { ...resolved, url: url.href };
};

/** Puts the modules of one copy into `require.cache`, or with `undefined` those of the test. */
function activate(copy: OwnModules | undefined): void {
  if (active?.copy === copy) return;
  if (active !== undefined) active.copy.entries = swap(active.copy, active.displaced);
  active = copy && { copy, displaced: swap(copy, copy.entries) };
}

/** Replaces the cache's entries for the application's files, and returns the old ones. */
function swap(copy: OwnModules, entries: Entries): Entries {
  const removed = Object.keys(cache)
    .filter((file) => copy.includes(file))
    .map((file) => [file, cache[file]] as const);
  for (const [file] of removed) Reflect.deleteProperty(cache, file);
  for (const [file, module] of entries) cache[file] = module;
  return removed;
}
