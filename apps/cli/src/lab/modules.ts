/** Loads a protocol that a user has described in a module of their own. */

import { existsSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";

import { defineProtocol, type ProtocolDefinition, RunError } from "@quorate/lab";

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
    exported = await import(pathToFileURL(file).href);
  } catch (error) {
    throw await loadError(file, error);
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
    throw await loadError(file, error);
  }
}

async function loadError(file: string, cause: unknown): Promise<RunError> {
  // The server's settings are imported only here, because they would add a third of a second to each worker's start.
  const { reasonOf } = await import("@quorate/server/settings");
  return new RunError(`cannot load ${file}: ${reasonOf(cause)}`);
}
