/**
 * Turns each TypeScript block of the users' documentation into a module. One test compiles these modules, and the site
 * takes the types of its popups from them.
 *
 * A block that names its file must stand alone. Any other block may continue its page, and gets each name that it does
 * not declare from the nearest block above it that does. A comment `<!-- given … -->` counts as a block.
 */

import fs from "node:fs";
import path from "node:path";

import { type Node, parseSync, type Statement } from "oxc-parser";

import { type Block, blocksOf } from "./documented-code.ts";
import { ROOT } from "./installed-package.ts";

/** The pages for users. The pages for contributors show our own source code, which the build compiles. */
export const PAGES: readonly string[] = [
  "README.md",
  "libraries/client/README.md",
  "package/README.md",
  ...fs
    .readdirSync(path.join(ROOT, "docs"), { recursive: true, encoding: "utf8" })
    .map((file) => `docs/${file.replaceAll(path.sep, "/")}`)
    .filter((page) => page.endsWith(".md") && !page.startsWith("docs/internals/")),
];

/** The settings that the install page recommends: those of `tsc --init`, and those for running `.ts` files directly. */
export const COMPILER_OPTIONS: Readonly<Record<string, unknown>> = {
  module: "nodenext",
  target: "esnext",
  declaration: true,
  strict: true,
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  verbatimModuleSyntax: true,
  isolatedModules: true,
  noUncheckedSideEffectImports: true,
  moduleDetection: "force",
  skipLibCheck: true,
  types: ["node"],
  noEmit: true,
  allowImportingTsExtensions: true,
  erasableSyntaxOnly: true,
  // A project of NestJS has decorators, and one of Next.js has this alias for its own folder.
  experimentalDecorators: true,
  paths: { "@/*": ["./docs/guides/nextjs/*.ts"] },
};

export interface GuideModule {
  readonly page: string;
  readonly block: Block;
  /** The module's path. Each page has a folder, in which its files can import each other. */
  readonly file: string;
  /** The block's code, followed by the imports and exports that connect it to the page's other blocks. */
  readonly source: string;
}

/** A name that a block declares or imports at its top level. */
interface Binding {
  readonly name: string;
  readonly isType: boolean;
}

/** Returns the modules of a page, in the order of their blocks. */
export function modulesOf(page: string): readonly GuideModule[] {
  const blocks = blocksOf(page).filter(({ language, isExcerpt }) => ["ts", "given"].includes(language) && !isExcerpt);
  /** For each name of the blocks so far, the statement that imports it from the last of them. */
  const context = new Map<string, string>();
  return blocks.map((block) => {
    // If a page shows several versions of a file, other files import the last one.
    const isLast = blocks.findLast(({ file }) => file === block.file) === block;
    const name = block.file !== undefined && isLast ? block.file : `line-${block.line}.ts`;
    const { program, module } = parseSync(name, block.code, { sourceType: "module" });
    const own = program.body.flatMap(bindingsOf);
    const words = new Set(block.file === undefined ? block.code.match(/[\w$]+/g) : []);
    for (const binding of own) words.delete(binding.name);
    const imports = Array.from(words, (word) => context.get(word) ?? "");

    const exported = new Set(
      module.staticExports.flatMap(({ entries }) => entries.map(({ exportName }) => exportName.name)),
    );
    const exports = own.filter((binding) => !exported.has(binding.name)).map(specifierOf);
    for (const binding of own) context.set(binding.name, `import { ${specifierOf(binding)} } from "./${name}";`);
    // Imports may stand at the end of a module, where they do not change the positions in the block's code.
    const source = `${block.code}\n;${imports.join("")}export { ${exports.join(", ")} };\n`;
    return { page, block, file: `${page.replace(/\.md$/, "")}/${name}`, source };
  });
}

function specifierOf({ name, isType }: Binding): string {
  return isType ? `type ${name}` : name;
}

function bindingsOf(statement: Statement): readonly Binding[] {
  switch (statement.type) {
    case "ImportDeclaration":
      return statement.specifiers.map((each) => ({
        name: each.local.name,
        isType: statement.importKind === "type" || ("importKind" in each && each.importKind === "type"),
      }));
    case "ExportNamedDeclaration":
      return statement.declaration === null ? [] : bindingsOf(statement.declaration);
    case "VariableDeclaration":
      return statement.declarations.flatMap(({ id }) => namesIn(id)).map((name) => ({ name, isType: false }));
    case "ClassDeclaration":
    case "FunctionDeclaration":
    case "TSDeclareFunction":
      return namesIn(statement.id).map((name) => ({ name, isType: false }));
    case "TSInterfaceDeclaration":
    case "TSTypeAliasDeclaration":
      return [{ name: statement.id.name, isType: true }];
    default:
      return [];
  }
}

/** Returns the names that a pattern such as `{ a, b: [c] = [] }` binds. */
function namesIn(pattern: Node | null): readonly string[] {
  switch (pattern?.type) {
    case "Identifier":
      return [pattern.name];
    case "ObjectPattern":
      return pattern.properties.flatMap(namesIn);
    case "ArrayPattern":
      return pattern.elements.flatMap(namesIn);
    case "Property":
      return namesIn(pattern.value);
    case "AssignmentPattern":
      return namesIn(pattern.left);
    case "RestElement":
      return namesIn(pattern.argument);
    default:
      return [];
  }
}
