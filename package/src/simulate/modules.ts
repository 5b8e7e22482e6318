/**
 * Starts a host from an application's entry file, with its own copy of the application's modules. Packages are shared,
 * because loading them again would take far longer than a run.
 *
 * Node has one cache for each kind of module. It caches an ES module by its URL, so a hook adds the process's id to the
 * URL. It caches CommonJS modules in `require.cache`, so we swap the entries there whenever another process asks for one.
 */

import fs from "node:fs";
import Module, { createRequire, isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { types } from "node:util";

import { type AppProcess, currentProcess } from "./app-process.ts";
import { mainGlobal, type Patches } from "./patches.ts";

type Entries = readonly (readonly [file: string, module: NodeJS.Module | undefined])[];
type Resolve = (specifier: string, context: { readonly conditions: Iterable<string> }) => { readonly url: string };
type Hooks = { resolve: (...args: [...Parameters<Resolve>, next: Resolve]) => ReturnType<Resolve> };

/** Node has had this function since version 22.15. */
const { registerHooks } = Module as { registerHooks?: (hooks: Hooks) => { deregister(): void } };
const { cache } = createRequire(import.meta.url);
/** Quorate is always shared, also if it is linked from a folder outside of `node_modules`. */
const QUORATE = path.dirname(fileURLToPath(import.meta.url)) + path.sep;
const ON_LINKED = "quorate.onLinked";

const copies = new WeakMap<AppProcess, OwnModules>();
/** The entry files that have turned out to be CommonJS. We `require` those, because Node never frees what it has imported. */
const commonJs = new Set<string>();
/** The copy whose modules are in `require.cache`, and the entries that had to make room for them. */
let active: { readonly copy: OwnModules; readonly displaced: Entries } | undefined;
let hooks: { deregister(): void } | undefined;

/** One process's copy of the application. */
export class OwnModules {
  readonly file: string;
  /** The CommonJS modules, while they are not in `require.cache`. */
  entries: Entries = [];
  onLinked: () => void = () => {};
  private readonly packages: readonly string[];

  constructor(file: string, ownPackages: readonly string[]) {
    this.file = file;
    this.packages = ownPackages.map((name) => path.join("node_modules", name, path.sep));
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
    if (registerHooks !== undefined) hooks ??= registerHooks({ resolve });
    if (hooks === undefined || commonJs.has(file)) return void createRequire(file)(file);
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
 * @throws TypeError if the file does not exist, or if the test runs under Jest.
 */
export function entryFile(entry: string | URL): string {
  if (globalThis !== mainGlobal) {
    throw new TypeError(
      'Jest loads modules by itself, so start the host with a function: () => jest.isolateModules(() => require("./server"))',
    );
  }
  const file = String(entry).startsWith("file:") ? fileURLToPath(String(entry)) : path.resolve(String(entry));
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new TypeError(`there is no entry file ${file}`);
  return fs.realpathSync(file);
}

export function patchModules(patches: Patches): void {
  patches.set(mainGlobal, Symbol.for(ON_LINKED), () => currentCopy()?.onLinked());
  // With these two, an entry file checks whether it is the main program. Node takes `require.main` from the second.
  patches.divertValue(process, "argv", (host) => copies.get(host) && [process.execPath, copies.get(host)!.file]);
  patches.divertValue(process, "mainModule", (host) => cache[copies.get(host)?.file ?? ""]);
  const original = Reflect.get(Module.prototype, "require");
  patches.set(Module.prototype, "require", function (this: NodeJS.Module, name: string): unknown {
    if (isBuiltin(name)) return original.call(this, name);
    const copy = currentCopy();
    activate(copy);
    try {
      const exported: unknown = original.call(this, name);
      if (!types.isModuleNamespaceObject(exported)) return exported;
      if (copy?.includes(createRequire(this.filename).resolve(name)) !== true) return exported;
    } catch (error) {
      if (name !== copy?.file || (error as NodeJS.ErrnoException).code !== "ERR_REQUIRE_ASYNC_MODULE") throw error;
    }
    throw new TypeError(
      `${name} is an ES module, which can be loaded anew only by import, on Node 22.15 or newer. Otherwise, start the host with a function that creates the application.`,
    );
  });
  patches.onRestore(() => {
    activate(undefined);
    hooks?.deregister();
    hooks = undefined;
  });
}

function currentCopy(): OwnModules | undefined {
  const process = currentProcess();
  return process && copies.get(process);
}

/** Removes our additions from the URLs in a stack trace, so that the traces of two runs can be compared. */
export function withoutStarts(text: string): string {
  return text.replaceAll(/[?&]start=\d+/g, "");
}

const resolve: Hooks["resolve"] = (specifier, context, next) => {
  const resolved = next(specifier, context);
  if (!resolved.url.startsWith("file:") || ![...context.conditions].includes("import")) return resolved;
  const copy = currentCopy();
  // The imported file may be CommonJS.
  activate(copy);
  if (copy?.includes(fileURLToPath(resolved.url)) !== true) return resolved;
  const url = new URL(resolved.url);
  url.searchParams.set("start", String(currentProcess()!.id));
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

function inline(source: string): string {
  return `data:text/javascript,${encodeURIComponent(source)}`;
}
