/**
 * Gives the names in the guides' code their types, for the popups of `.vitepress/theme/hovers.mjs`. The compiler finds
 * the types in the same modules that the tests compile. The working directory must be the root.
 */
import path from "node:path";

import ts from "typescript";

import { COMPILER_OPTIONS, modulesOf, PAGES } from "../../tests/dist/package/guide-modules.js";

/** The modules exist only in memory, but find the workspaces' packages from this folder. */
const ROOT = path.resolve("tools/site/dist/modules").replaceAll(path.sep, "/");
/** Prints a named type by its name, also where the block does not import it. */
const FORMAT = ts.TypeFormatFlags.UseAliasDefinedOutsideCurrentScope;
/** Matches the files that declare JavaScript's own names and `console`, which need no popup. */
const FAMILIAR = /\/typescript\/lib\/lib\.es|\/console\.d\.ts$/;

/** Returns a transformer for Shiki, which puts each name's type and description into attributes. */
export function typeHovers() {
  const modules = new Map(PAGES.flatMap(modulesOf).map((module) => [`${ROOT}/${module.file}`, module]));
  const program = programOf(modules);
  const checker = program.getTypeChecker();
  const byCode = new Map();
  for (const [file, { block }] of modules) {
    const names = identifiersIn(program.getSourceFile(file)).filter(({ end }) => end < block.code.length);
    byCode.set(
      block.code.trimEnd(),
      names.flatMap((name) => decorationOf(checker, name)),
    );
  }
  return transformerOf(byCode);
}

/** This is a function of its own, so that the transformer does not keep the compiler's program in memory. */
function transformerOf(byCode) {
  return {
    name: "type-hovers",
    preprocess(code, options) {
      options.decorations = byCode.get(code.trimEnd());
    },
    // The search ends a tag at its first `>`, and would take the rest of a type for the page's text.
    postprocess: (html) => html.replaceAll(/data-(type|about)="[^"]*"/g, (each) => each.replaceAll(">", "&gt;")),
  };
}

function programOf(modules) {
  const { options } = ts.convertCompilerOptionsFromJson(COMPILER_OPTIONS, ROOT);
  const host = ts.createCompilerHost(options, true);
  host.readFile = (file) => modules.get(file)?.source ?? ts.sys.readFile(file);
  host.fileExists = (file) => modules.has(file) || ts.sys.fileExists(file);
  host.directoryExists = (folder) =>
    ts.sys.directoryExists(folder) || [...modules.keys()].some((file) => file.startsWith(folder));
  return ts.createProgram([...modules.keys()], options, host);
}

function identifiersIn(node) {
  const found = ts.isIdentifier(node) ? [node] : [];
  ts.forEachChild(node, (child) => void found.push(...identifiersIn(child)));
  return found;
}

function decorationOf(checker, name) {
  const symbol = symbolOf(checker, name);
  const type = checker.getTypeAtLocation(name);
  // A type is `any` where the site lacks its package, such as an ORM.
  if (symbol === undefined || name.text === "undefined" || type.flags & ts.TypeFlags.Any) return [];
  if (symbol.declarations?.some((each) => FAMILIAR.test(each.getSourceFile().fileName))) return [];
  const signature = signatureAt(checker, name);
  const comment = [signature, symbol]
    .map((each) => ts.displayPartsToString(each?.getDocumentationComment(checker)))
    .find(Boolean);
  const text =
    signature === undefined
      ? declarationOf(checker, name.text, symbol, type)
      : name.text + checker.signatureToString(signature, undefined, FORMAT);
  // The type of a whole module would show its path on the machine that builds the site.
  if (text.includes('import("')) return [];
  const properties = {
    // This parameter only refuses surplus arguments, and would confuse a reader.
    "data-type": text.replaceAll(/(, )?\.\.\.more: never\[\]/g, ""),
    "data-about": comment
      ?.split("\n\n")[0]
      .replaceAll(/\{@link ([^}]*?) ?\}/g, "`$1`")
      .replaceAll(/\[([^\]]+)\]\([^)]*\)/g, "$1")
      .replaceAll(/\s+/g, " "),
  };
  return { start: name.getStart(), end: name.end, properties };
}

/**
 * Returns the symbol that has a name's docstring: that of an option for its key, and that of the export for an import.
 */
function symbolOf(checker, name) {
  const { parent } = name;
  const isKey = ts.isObjectLiteralExpression(parent.parent) && parent.name === name;
  const option = isKey
    ? checker.getContextualType(parent.parent)?.getNonNullableType().getProperty(name.text)
    : undefined;
  const symbol = option ?? checker.getSymbolAtLocation(name);
  return symbol?.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/** If the name is being called, returns the overload that the call uses, with its type arguments filled in. */
function signatureAt(checker, name) {
  const callee = ts.isPropertyAccessExpression(name.parent) && name.parent.name === name ? name.parent : name;
  const call = callee.parent;
  return ts.isCallOrNewExpression(call) && call.expression === callee ? checker.getResolvedSignature(call) : undefined;
}

function declarationOf(checker, name, { flags }, type) {
  if (flags & ts.SymbolFlags.Class) return `class ${name}`;
  if (flags & ts.SymbolFlags.Interface && !(flags & ts.SymbolFlags.Value)) return `interface ${name}`;
  if (flags & ts.SymbolFlags.TypeAlias)
    return `type ${name} = ${checker.typeToString(type, undefined, FORMAT | ts.TypeFormatFlags.InTypeAlias)}`;
  return `${name}: ${checker.typeToString(type, undefined, FORMAT)}`;
}
