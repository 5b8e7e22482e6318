/** Each public call has an example in the declarations that an editor shows. Their layout is the compiler's: a member begins a line. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { test } from "node:test";

/** Their classes also have handlers for drivers. `libraries.long.test.ts` requires and runs an example for each export. */
const LIBRARIES = /^\.\/(blockchain|clocks|commit|consensus|crdt|gossip|lab)$/;
/** A method, or a property with a function. */
const CALL = /^(?:static |readonly )*(\w+)\??(?:: )?[<(]/;
/** Listeners and methods of `Map`. */
const NEEDS_NONE = /^(on[A-Z]\w*|forEach|entries|keys)$/;
/** Options, and the standard WebSocket. */
const NOT_CALLED = /Options$|^Socket$/;
const DOC = String.raw`(/\*\*(?:(?!\*/)[^])*\*/\s*)?`;

const require = createRequire(import.meta.url);
const { exports } = require("../package.json") as { exports: Record<string, unknown> };

for (const subpath of Object.keys(exports)) {
  if (LIBRARIES.test(subpath) || subpath === "./package.json") continue;
  const entry = `quorate${subpath.slice(1)}`;
  test(`each call of ${entry} has an example`, () => {
    const file = declarationsOf(entry, import.meta.filename);
    const names = linksIn(fs.readFileSync(file, "utf8")).map(({ name }) => name);
    const calls = names.flatMap((name) => callsOf(name, file));
    assert.ok(calls.length > 0);
    assert.deepEqual(
      calls.filter(({ isShown }) => !isShown).map(({ name }) => name),
      [],
    );
  });
}

interface Call {
  readonly name: string;
  readonly isShown: boolean;
}

/** The function, or the constructor and methods, of a name that a file exports. */
function callsOf(name: string, file: string): readonly Call[] {
  const text = fs.readFileSync(file, "utf8");
  const link = linksIn(text).find((each) => each.name === name);
  if (link !== undefined) return callsOf(link.original, declarationsOf(link.from, file));
  const head = String.raw`^export (?:declare )?(?:abstract )?(function|class|interface|type|const) ${name}\b`;
  const match = new RegExp(`${DOC}${head}`, "m").exec(text);
  const [whole, doc = "", kind] = match ?? assert.fail(`${file} does not declare ${name}`);
  if (kind === "function") return [{ name, isShown: shows(doc, name) }];
  if (kind === "type" || kind === "const" || NOT_CALLED.test(name)) return [];
  const body = text.slice(match!.index + whole.length).split(/^\}/m)[0]!;
  const members = body.matchAll(new RegExp(`${DOC}^ {4}([a-z].*)`, "gm"));
  return Array.from(members).flatMap(([, own = "", signature = ""]) => {
    const [, member] = CALL.exec(signature) ?? [];
    if (member === undefined || NEEDS_NONE.test(member) || own.includes("@internal")) return [];
    if (member === "constructor" && name.endsWith("Error")) return [];
    const called = member === "constructor" ? `new ${name}` : member;
    // The example of a class or interface can show several members together.
    return [{ name: `${name}.${member}`, isShown: shows(own, called) || shows(doc, called) }];
  });
}

function shows(doc: string, name: string): boolean {
  return new RegExp(String.raw`@example[^]*\b${name}\b`).test(doc);
}

/** The names that a file exports from other files. */
function linksIn(text: string): readonly { name: string; original: string; from: string }[] {
  return Array.from(text.matchAll(/^export (?:type )?\{([^}]*)\} from "(.+)"/gm)).flatMap(
    ([, list, from]) =>
      Array.from(list!.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g), ([, original, alias]) => {
        return { name: alias ?? original!, original: original!, from: from! };
      }),
  );
}

function declarationsOf(specifier: string, importer: string): string {
  const file = specifier.startsWith(".")
    ? path.resolve(path.dirname(importer), specifier)
    : createRequire(importer).resolve(specifier);
  return file.replace(/\.[jt]s$/, ".d.ts");
}
