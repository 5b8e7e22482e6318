/**
 * Converts one of esbuild's output chunks from an ES module to CommonJS.
 *
 * We need this because esbuild can split code only into ES modules. Its own conversion would also call a getter for
 * each use of an imported name. Here, imported names become constants, which is smaller and just as fast as the
 * original. That is safe because chunks have no import cycles, and never reassign an exported variable.
 */
import { isBuiltin } from "node:module";
import path from "node:path";

import hostGlobals from "./host-globals.cjs";
import { replaced, statementsOf } from "./syntax.mjs";

/**
 * The code that replaces `import.meta.url`. It has a fallback name, because `__filename` is undefined if a user bundles
 * this package into an ES module.
 */
const OWN_URL = `${load("node:url")}.pathToFileURL(typeof __filename==="string"?__filename:"bundle.js").href`;

/**
 * Converts one chunk to CommonJS.
 *
 * @param isProgram - Whether the chunk is a program. No other file imports a program, so it may use top-level `await`.
 * @param shared - The exported names of each chunk that is not an entry point, keyed by file name. Such a chunk exports
 *   an array.
 * @param prologue - Code that runs before the chunk loads anything.
 */
export function toCommonJs(file, text, isProgram, shared, prologue) {
  if (text.includes("__esm(")) throw new Error(`${file}: CommonJS requires a bundled ES module`);
  const statements = statementsOf(file, text);
  const imports = [];
  const exported = [];
  const changes = statements.flatMap((statement) => {
    switch (statement.type) {
      case "ImportDeclaration":
        imports.push(importText(statement, shared));
        return [[statement, ""]];
      case "ExportNamedDeclaration":
        exported.push(...statement.specifiers);
        return [[statement, ""]];
      case "ExportDefaultDeclaration":
      case "ExportAllDeclaration":
        throw new Error(`${file}: ${statement.type} is not supported`);
      default:
        return [];
    }
  });
  const [, shebang = "", body] = /^(#![^\n]*\n)?(.*)$/s.exec(replaced(text, changes));
  const code = body
    .replaceAll(/\bimport\("([^"]+)"\)/g, (_, name) => `Promise.resolve().then(()=>${load(name)})`)
    // Bundled CommonJS packages load Node's built-in modules through esbuild's `__require`.
    .replaceAll(/\b__require\("([^"]+)"\)/g, (call, name) => (isBuiltin(name) ? load(name) : call))
    .replaceAll("Date.now()", "realDateNow()")
    .replaceAll(/\binstanceof Error\b/g, "instanceof AnyError")
    .replaceAll("import.meta.url", OWN_URL);
  const start = `${shebang}"use strict";${prologue}${hostImport(code, statements)}${imports.join("")}`;
  if (isProgram) return `${start}(async()=>{${code}})();`;
  if (declaredIn(statements).has("module")) throw new Error(`${file} declares the name module`);
  const locals = new Map(exported.map((each) => [each.exported.name, each.local.name]));
  const list = shared.get(path.basename(file))?.map((name) => locals.get(name));
  // List the exports in one object literal, as in `{a:x,b:y}`. Node scans a CommonJS module's source for its named
  // exports, and needs this form to offer them to `import`.
  const object = `{${Array.from(locals, (pair) => pair.join(":")).join()}}`;
  return `${start}${code};module.exports=${list === undefined ? object : `[${list.join()}]`};`;
}

/**
 * Returns code that imports values from host-globals.cjs, so that they shadow the globals with the same names. It
 * imports only the names that the chunk uses.
 */
function hostImport(code, statements) {
  const own = declaredIn(statements);
  const names = Object.keys(hostGlobals).filter((name) => code.includes(name) && !own.has(name));
  return names.length === 0 ? "" : `const{${names.join()}}=require("./host-globals.cjs");`;
}

function declaredIn(statements) {
  const declared = statements.flatMap((each) => each.declarations ?? each.specifiers ?? each);
  return new Set(declared.map(({ id, local }) => (id ?? local)?.name));
}

function importText({ source, specifiers }, shared) {
  const loaded = load(source.value);
  const names = shared.get(path.basename(source.value));
  const pair = ({ imported, local }) => `${names?.indexOf(imported.name) ?? imported.name}:${local.name}`;
  const named = specifiers.filter(({ imported }) => imported !== undefined);
  const patterns = [
    // The default export of a CommonJS module is the whole module.
    ...specifiers.filter((each) => !named.includes(each)).map(({ local }) => local.name),
    ...(named.length > 0 ? [`{${named.map(pair).join()}}`] : []),
  ];
  return patterns.map((pattern) => `const ${pattern}=${loaded};`).join("") || `${loaded};`;
}

/**
 * Returns the source of an expression that loads a module, in a way that still works after a user has bundled the
 * package.
 */
function load(name) {
  // Avoid `require` for built-in modules, because a user's bundle has none if it is an ES module.
  if (isBuiltin(name)) return `globalThis.process.getBuiltinModule("${name}")`;
  if (name.startsWith(".")) return `require("${name}")`;
  // Anything else is an optional peer dependency. Bundlers tolerate a missing package only inside `try`.
  return `(()=>{try{return require("${name}")}catch(e){throw e}})()`;
}
