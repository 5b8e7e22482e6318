/**
 * Reads the public API from the declarations that an editor shows. The patterns rely on the compiler's layout, in which
 * each member begins a line.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

/**
 * The entry points without calls to check. Their classes include protocol handlers, which the runtime calls and users
 * do not. `libraries.long.test.ts` checks the examples of their exports instead.
 */
const LIBRARIES = /^quorate\/(blockchain|clocks|commit|crdt|gossip|lab)$/;
/**
 * Matches the protocol classes in `quorate/consensus`, which are skipped because users do not call their handlers.
 * `open` and its replica are still checked.
 */
const PROTOCOL_SOURCES = /^@quorate\/consensus\b/;
/** Matches the declaration of a method, or of a property that holds a function. */
const CALL = /^(?:static |readonly )*(\w+)\??(?:: )?[<(]/;
/** Members that need no example: listeners, and the methods of `Map`. */
const NEEDS_NONE = /^(on[A-Z]\w*|forEach|entries|keys)$/;
/** Types whose members users do not call: options, and the standard WebSocket. */
const NOT_CALLED = /Options$|^Socket$/;
/** A type cannot tell whether a call reaches the network, but every call that does returns a promise. */
const RETURNS_PROMISE = /\)(?::| =>) Promise</;
/** Interfaces that the application implements, so their errors are its own. */
const IMPLEMENTED_BY_USER = /^(DocumentStorage|Hooks|Machine|Storage|StoredCopy|Transport)\./;
const DOC = String.raw`(/\*\*(?:(?!\*/)[^])*\*/\s*)?`;

const require = createRequire(import.meta.url);
const { exports } = require("../../package.json") as { exports: object };

/** The names under which the entry points are imported, such as `quorate/mesh`. */
export const ENTRIES: readonly string[] = Object.keys(exports)
  .filter((subpath) => !["./package.json", "./types/*.js"].includes(subpath))
  .map((subpath) => `quorate${subpath.slice(1)}`);
export const ENTRIES_WITH_CALLS: readonly string[] = ENTRIES.filter((entry) => !LIBRARIES.test(entry));

export interface Call {
  readonly name: string;
  readonly signature: string;
  readonly doc: string;
  /** Whether an example shows the call. */
  readonly isShown: boolean;
}

/** Returns the functions, constructors and methods that an entry point such as `quorate/mesh` exports. */
export function callsOfEntry(entry: string): readonly Call[] {
  const file = declarationsOf(entry, import.meta.filename);
  const calls = linksIn(fs.readFileSync(file, "utf8"))
    .filter(({ from }) => !PROTOCOL_SOURCES.test(from))
    .flatMap(({ name }) => callsOf(name, file));
  assert.ok(calls.length > 0);
  return calls;
}

/** Whether a call is implemented by Quorate and returns a promise. */
export function isAsynchronous({ name, signature }: Call): boolean {
  return RETURNS_PROMISE.test(signature) && !IMPLEMENTED_BY_USER.test(name);
}

/** Returns the names that an entry point exports, each with the file and the name of its declaration. */
export function exportsOf(entry: string): ReadonlyMap<string, string> {
  const file = declarationsOf(entry, import.meta.filename);
  return new Map(linksIn(fs.readFileSync(file, "utf8")).map(({ name }) => [name, originOf(name, file)]));
}

function originOf(name: string, file: string): string {
  const link = linksIn(fs.readFileSync(file, "utf8")).find((each) => each.name === name);
  return link === undefined ? `${file}#${name}` : originOf(link.original, declarationsOf(link.from, file));
}

/** Returns the calls behind an exported name: the function itself, or a class's constructor and methods. */
function callsOf(name: string, file: string, shownAs: string = name): readonly Call[] {
  const text = fs.readFileSync(file, "utf8");
  const link = linksIn(text).find((each) => each.name === name);
  if (link !== undefined) return callsOf(link.original, declarationsOf(link.from, file), shownAs);
  const head = String.raw`^export (?:declare )?(?:abstract )?(function|class|interface|type|const) ${name}\b`;
  const match = new RegExp(`${DOC}${head}`, "m").exec(text);
  const [whole, doc = "", kind] = match ?? assert.fail(`${file} does not declare ${name}`);
  const rest = text.slice(match!.index + whole.length);
  if (kind === "function") {
    const signature = rest.split(/\n(?![ }])/)[0]!;
    return [{ name, signature, doc, isShown: shows(doc, shownAs) }];
  }
  if (kind === "type" || kind === "const" || NOT_CALLED.test(name)) return [];
  const body = rest.split(/^\}/m)[0]!;
  // A signature with an object type continues on lines that are indented further, and on the line that closes it.
  const members = body.matchAll(new RegExp(`${DOC}^ {4}([a-z].*(?:\\n {4}[ }].*)*)`, "gm"));
  return Array.from(members).flatMap(([, own = "", signature = ""]) => {
    const [, member] = CALL.exec(signature) ?? [];
    if (member === undefined || NEEDS_NONE.test(member) || own.includes("@internal")) return [];
    if (member === "constructor" && name.endsWith("Error")) return [];
    const called = member === "constructor" ? `new ${name}` : member;
    // The example of a class or interface can show several members together.
    const isShown = shows(own, called) || shows(doc, called);
    return [{ name: `${name}.${member}`, signature, doc: own, isShown }];
  });
}

function shows(doc: string, name: string): boolean {
  return new RegExp(String.raw`@example[^]*\b${name}\b`).test(doc);
}

/** The names that a file exports from other files. */
function linksIn(text: string): readonly { name: string; original: string; from: string }[] {
  return Array.from(text.matchAll(/^export (?:type )?\{([^}]*)\} from "(.+)"/gm)).flatMap(([, list, from]) =>
    Array.from(list!.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g), ([, original, alias]) => {
      return { name: alias ?? original!, original: original!, from: from! };
    }),
  );
}

function declarationsOf(specifier: string, importer: string): string {
  // An entry point resolves to the build, but we read the compiler's declarations, which lie beside this file.
  if (ENTRIES.includes(specifier)) return path.join(import.meta.dirname, `${specifier.split("/")[1] ?? "index"}.d.ts`);
  const file = specifier.startsWith(".")
    ? path.resolve(path.dirname(importer), specifier)
    : createRequire(importer).resolve(specifier);
  return file.replace(/\.[jt]s$/, ".d.ts");
}
