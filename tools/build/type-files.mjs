/**
 * Writes all type declarations that the entry points refer to, directly or indirectly. Each file keeps the path that it
 * has in its workspace, and imports become relative. The sources state the type of every export
 * (`isolatedDeclarations`), so the bundler can derive the declarations file by file, without the compiler.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

import { isolatedDeclarationSync } from "rolldown/experimental";

import { workspaces } from "../workspaces.mjs";
import { entries, peers } from "./manifest.mjs";
import { assertFound } from "./rewrite.mjs";
import { statementsOf } from "./syntax.mjs";

const COMMENT = /\/\*\*(?:[^*]|\*(?!\/))*\*\//.source;
const ASYNC_DISPOSE = /\[Symbol\.asyncDispose\]/;
/** Declares `Symbol.asyncDispose`, which a project lacks unless it has Node's types or the target `esnext`. */
const DISPOSABLE = '/// <reference lib="esnext.disposable" />\n';
/** Matches neighbouring lines that import from the same file. */
const SIMILAR_IMPORTS = /^(import|export|export type) \{ .* \}( from ".*";\n)(?:\1 \{ .* \}\2)+/gm;
/** Matches an import that works only in this repository, because it names a workspace or a source file. */
const UNPUBLISHED_IMPORT = /\b(from|import)\W+(@quorate\/[\w/-]+|\.[\w./-]+\.ts\b)/;

/** Writes the declarations into `directory`, and returns the source files that went into them. */
export function writeTypeFiles(directory) {
  const files = new TypeFiles();
  for (const { source } of entries) files.keepAll(source);
  const texts = new Map(files.texts());
  for (const pattern of [SIMILAR_IMPORTS, ASYNC_DISPOSE]) assertFound([...texts.values()], pattern);
  for (const [file, text] of texts) {
    const [unpublished] = UNPUBLISHED_IMPORT.exec(text.replaceAll(new RegExp(COMMENT, "g"), "")) ?? [];
    if (unpublished !== undefined) throw new Error(`${file} has an import that we cannot rewrite: ${unpublished}`);
    mkdirSync(path.dirname(path.join(directory, file)), { recursive: true });
    writeFileSync(path.join(directory, file), withJoinedImports(text));
  }
  // The browser entry points are ES modules, so their types must be in `.d.mts` files. Those may re-export from both
  // `.d.mts` and `.d.ts` files.
  for (const { name } of entries.filter(({ isPortable }) => isPortable)) {
    writeFileSync(path.join(directory, `${name}.d.mts`), `export * from "./${name}.js";\n`);
  }
  return [...files.parts.keys()];
}

class TypeFiles {
  constructor() {
    /** The parsed parts of each file that was read so far. A part declares, imports or exports one name. */
    this.parts = new Map();
    this.packages = new Map(
      workspaces().map((workspace) => {
        const file = path.join(workspace, "package.json");
        const { name, exports } = JSON.parse(readFileSync(file, "utf8"));
        return [name, { workspace, exports }];
      }),
    );
  }

  keepAll(file) {
    for (const { name, isExported } of this.read(file)) if (isExported) this.keep(file, name);
  }

  /**
   * Keeps the declarations of `name` in the published types, along with everything that they refer to. Does nothing if
   * the file does not declare, import or export that name.
   */
  keep(file, name) {
    for (const part of this.read(file)) {
      if (part.name !== name || part.isKept) continue;
      part.isKept = true;
      const target = part.from && this.resolve(file, part.from);
      if (target !== undefined) this.keep(target, part.original);
      if (part.from !== undefined) continue;
      const code = part.text.replaceAll(new RegExp(COMMENT, "g"), "");
      for (const [word] of code.matchAll(/[\w$]+/g)) this.keep(file, word);
      for (const [, from, original] of code.matchAll(/\bimport\("([^"]+)"\)\.(\w+)/g)) {
        const imported = this.resolve(file, from);
        if (imported !== undefined) this.keep(imported, original);
      }
    }
  }

  /** Returns the files to write, as pairs of a path within the types folder and the file's content. */
  texts() {
    return Array.from(this.parts, ([file, parts]) => {
      const kept = parts.filter(({ isKept }) => isKept).map((part) => this.textOf(file, part));
      // Append `export {}`, because a declaration file without it would export all of its declarations.
      const text = [...kept, "export {};\n"].join("\n");
      return [this.placeOf(file), ASYNC_DISPOSE.test(text) ? DISPOSABLE + text : text];
    });
  }

  textOf(file, { text, from }) {
    const relative = text.replaceAll(/(\bfrom |\bimport\()"([^"]+)"(?=;$|\)\.)/g, (all, before, name) => {
      const target = this.resolve(file, name);
      if (target === undefined) return all;
      const place = path.posix.relative(path.posix.dirname(this.placeOf(file)), this.placeOf(target));
      return `${before}"${place.startsWith(".") ? "" : "./"}${place.replace(/\.d\.ts$/, ".js")}"`;
    });
    // If the user has not installed the optional peer, the error is suppressed and its types become `any`.
    return this.isPeer(from) ? `// @ts-ignore: optional\n${relative}` : relative;
  }

  placeOf(file) {
    const entry = entries.find(({ source }) => source === file);
    if (entry !== undefined) return `${entry.name}.d.ts`;
    return file.replace("/src/", "/").replace(/ts$/, "d.ts");
  }

  read(file) {
    if (!this.parts.has(file)) this.parts.set(file, partsOf(file));
    return this.parts.get(file);
  }

  isPeer(specifier) {
    return peers.some((peer) => `${specifier}/`.startsWith(`${peer}/`));
  }

  /** Returns the source file of an import, or undefined if it imports a Node module or a peer dependency. */
  resolve(file, specifier) {
    if (specifier.startsWith("node:") || this.isPeer(specifier)) return undefined;
    if (specifier.startsWith(".")) return path.posix.join(path.posix.dirname(file), specifier);
    const [scope, name, ...rest] = specifier.split("/");
    const known = this.packages.get(`${scope}/${name}`);
    const source = known?.exports[[".", ...rest].join("/")]?.["@quorate/source"];
    if (source !== undefined) return path.posix.join(known.workspace, source);
    throw new Error(`${file} needs the types of ${specifier}, which users may not have`);
  }
}

/** Divides a file into parts that declare, import or export one name each. */
function partsOf(file) {
  const { stripInternal } = JSON.parse(readFileSync(file.replace(/src\/.*/, "tsconfig.json"), "utf8")).compilerOptions;
  const { code: text, errors } = isolatedDeclarationSync(file, readFileSync(file, "utf8"), { stripInternal });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}\n${errors[0].codeframe}`);
  const statements = statementsOf(file.replace(/ts$/, "d.ts"), text);
  return statements.flatMap((statement, i) => {
    if (statement.specifiers !== undefined && !statement.declaration) {
      return statement.specifiers.map((specifier) => specifierPart(statement, specifier));
    }
    const declaration = statement.declaration ?? statement;
    const name = (declaration.declarations?.[0] ?? declaration).id?.name;
    if (name === undefined) throw new Error(`${file}: ${statement.type} is not supported`);
    const before = text.slice(statements[i - 1]?.end ?? 0, statement.start);
    const comment = new RegExp(`${COMMENT}\\s*$`).exec(before)?.[0] ?? "";
    const own = publicText(text, statement, declaration);
    return { name, isExported: declaration !== statement, text: comment + own };
  });
}

/**
 * Returns a declaration's text. A class is stripped of its private, protected and `@internal` members and their
 * comments, so the types that only those members use are not kept either.
 */
function publicText(text, { start, end }, { type, body }) {
  if (type !== "ClassDeclaration") return text.slice(start, end);
  const members = body.body.flatMap((member, i, all) => {
    const withComment = text.slice(all[i - 1]?.end ?? body.start + 1, member.end);
    const isPublic = member.accessibility === null && !withComment.includes("@internal");
    if (member.kind !== "constructor") return isPublic ? withComment : [];
    // A class that declares no constructor would seem to have a public one. A private one would forbid subclasses.
    return withComment.includes("@internal") ? "\n\tprotected constructor();" : withComment;
  });
  return `${text.slice(start, body.start)}{${members.join("")}\n}`;
}

function specifierPart(statement, { type, local, imported, exported, exportKind }) {
  const from = statement.source?.value;
  const end = from === undefined ? ";" : ` from "${from}";`;
  const list = (original, name) => `{ ${original === name ? name : `${original} as ${name}`} }`;
  if (exported !== undefined) {
    const kind = [statement.exportKind, exportKind].includes("type") ? "export type" : "export";
    const text = `${kind} ${list(local.name, exported.name)}${end}`;
    return { name: exported.name, original: local.name, from, isExported: true, text };
  }
  const whole = type === "ImportDefaultSpecifier" ? local.name : `* as ${local.name}`;
  const text = `import ${imported === undefined ? whole : list(imported.name, local.name)}${end}`;
  return { name: local.name, original: imported?.name, from, isExported: false, text };
}

/** Joins neighbouring lines that import from the same file. */
function withJoinedImports(text) {
  return text.replaceAll(SIMILAR_IMPORTS, (all, kind, from) => all.replaceAll(` }${from}${kind} {`, ","));
}
