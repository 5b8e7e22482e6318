/** Loads a protocol that a user has described in a module of their own. */

import { isError } from "@quorate/kernel";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";

import { defineProtocol, type ProtocolDefinition, RunError } from "@quorate/lab";

/** Whether this thread can import TypeScript. Node can by itself from 22.18 on. */
let canImportTypeScript = Boolean(Reflect.get(process.features, "typescript"));

/** Whether a protocol's name on the command line is the path of a module. */
export function isModule(name: string): boolean {
  return /\.[cm]?[jt]s$/.test(name);
}

/**
 * Imports a user's module, and returns its protocol and the name under which simulations of it are recorded. The name
 * is the module's path, with percent escapes for characters that a shell or `quorate replay` would misread. `given` may
 * be the plain path or the escaped one.
 * @throws RunError if the module cannot be loaded or describes no protocol.
 */
export async function loadModule(
  given: string,
): Promise<{ readonly name: string; readonly definition: ProtocolDefinition }> {
  const unescaped = given.replaceAll(/%([2-7][\dA-F])/g, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  const file = [given, unescaped].find((each) => existsSync(each));
  if (file === undefined) throw new RunError(`there is no file ${path.resolve(given)}`);
  let exported: { readonly default?: ProtocolDefinition };
  try {
    if (file.endsWith("ts")) await enableTypeScript(file);
    exported = await import(pathToFileURL(file).href);
  } catch (error) {
    const needsLoader = isError(error) && "code" in error && error.code === "ERR_UNKNOWN_FILE_EXTENSION";
    const hint = needsLoader ? "; TypeScript needs Node 22.18 or newer, or else `npm install --save-dev tsx`" : "";
    throw await loadError(file, error, hint);
  }
  if (exported.default === undefined) {
    throw new RunError(`${file} has no default export; add "export default defineProtocol({ … })"`);
  }
  const name = file
    .replaceAll(path.sep, "/")
    .replaceAll(/[ -,;-?[-^`{-~]/g, (character) => `%${character.codePointAt(0)!.toString(16).toUpperCase()}`);
  try {
    // The module may export a plain object, which nothing has checked yet.
    return { name, definition: defineProtocol(exported.default) };
  } catch (error) {
    throw await loadError(file, error, "");
  }
}

async function loadError(file: string, cause: unknown, hint: string): Promise<RunError> {
  // The server's settings are imported only here, because they would add a third of a second to each worker's start.
  const { reasonOf } = await import("@quorate/server/settings");
  return new RunError(`cannot load ${file}: ${reasonOf(cause)}${hint}`);
}

/**
 * Lets an older Node import TypeScript, if the module's project has tsx. The user's `--import=tsx` is not enough,
 * because it has no effect in the worker threads that run the simulations.
 */
async function enableTypeScript(file: string): Promise<void> {
  if (canImportTypeScript) return;
  let api: string;
  try {
    api = createRequire(path.resolve(file)).resolve("tsx/esm/api");
  } catch {
    return;
  }
  // Take the ES module beside the resolved file, because `register` fails in the CommonJS build of tsx 4.23.
  const tsx: { register(): void } = await import(pathToFileURL(api.replace(/\.cjs$/, ".mjs")).href);
  tsx.register();
  canImportTypeScript = true;
}
