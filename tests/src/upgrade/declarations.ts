/** Reads a package's type declarations with the compiler, as a user's project sees them. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import type { Release } from "@quorate/testkit/releases";
import { getCombinedModifierFlags } from "typescript/ast/utils";
import {
  API,
  type Checker,
  ModifierFlags,
  ModuleKind,
  type Symbol as Declared,
  SymbolFlags,
  type Type,
} from "typescript/sync";

/** A condition in the `exports` of a manifest. */
interface Condition {
  readonly types?: string;
  readonly node?: Condition;
}

/** The step from a function to its parameters, and the step to its result. They stand among the names of members. */
export const PARAMETERS = "(…)";
export const RESULT = "()";
/** The step from a type such as `Promise<Job[]>` to the type in it. */
export const CONTENT = "<…>";

export class Declarations {
  /** The exports of each entry point, such as `quorate/crdt`, by their names. */
  readonly entryPoints: Map<string, ReadonlyMap<string, Declared>> = new Map();
  readonly #api = new API();
  readonly #checker: Checker;
  /** The folder that has the package's own declarations. */
  readonly #folder: string;

  constructor(release: Release) {
    const root = fs.realpathSync(path.join(release.project, "node_modules/quorate"));
    const { exports } = release.load<{ exports: Record<string, Condition> }>("quorate/package.json");
    const files = new Map<string, string>();
    for (const [subpath, condition] of Object.entries(exports)) {
      const { types } = condition.node ?? condition;
      if (types !== undefined && !subpath.includes("*"))
        files.set(`quorate${subpath.slice(1)}`, path.join(root, types));
    }
    this.#folder = path.dirname(files.get("quorate")!);
    const options = { module: ModuleKind.NodeNext, strict: true, types: ["node"] };
    const typeRoots = [path.join(release.project, "node_modules/@types")];
    this.#checker = this.#api.createProgram([...files.values()], { ...options, typeRoots }).getProject().checker;
    for (const [entryPoint, file] of files) {
      const module = this.#checker.getSymbolOfSourceFile(file) ?? assert.fail(`cannot read ${file}`);
      const symbols = this.#checker.getExportsOfModule(module);
      this.entryPoints.set(entryPoint, new Map(symbols.map((symbol) => [symbol.name, this.#resolve(symbol)])));
    }
  }

  /** Returns the types of an export. A class has two: that of its instances, and that of its static members. */
  typesOf(symbol: Declared): readonly Type[] {
    return [
      ...(symbol.flags & SymbolFlags.Type ? [this.#checker.getDeclaredTypeOfSymbol(symbol)] : []),
      ...(symbol.flags & SymbolFlags.Value ? [this.#checker.getTypeOfSymbol(symbol)] : []),
    ];
  }

  /**
   * Returns all that a user can reach from these types in one step, with the types that it has: the public members, the
   * parameters, the results and the allowed strings. The alternatives of a union and the overloads of a function are
   * taken together.
   */
  partsOf(types: readonly Type[]): ReadonlyMap<string, readonly Type[]> {
    const parts = new Map<string, Type[]>();
    const add = (name: string, ...found: readonly Type[]) => parts.getOrInsert(name, []).push(...found);
    for (const type of types.flatMap(alternativesOf)) {
      if (type.isStringLiteralType()) add(JSON.stringify(type.value));
      if (!type.isObjectType() && !type.isIntersectionType()) continue;
      const symbol = type.getSymbol();
      if (symbol !== undefined && !this.#isOwn(symbol) && type.isTypeReference()) {
        add(CONTENT, ...this.#checker.getTypeArguments(type));
        continue;
      }
      const members = type.getProperties().filter((member) => this.#isOwn(member) && isPublic(member));
      for (const [i, each] of this.#checker.getTypeOfSymbol(members).entries()) add(nameOf(members[i]!), each);
      for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
        add(PARAMETERS, ...this.#checker.getTypeOfSymbol(signature.getParameters()));
        add(RESULT, signature.getReturnType());
      }
    }
    return parts;
  }

  /** Returns the class or interface that declares a member of these types, which may have inherited it. */
  declarerOf(types: readonly Type[], name: string): string | undefined {
    const members = types.flatMap(alternativesOf).flatMap((type) => type.getProperties());
    const member = members.find((each) => nameOf(each) === name);
    return member && this.#checker.getRootSymbols(member)[0]?.getParent()?.name;
  }

  [Symbol.dispose](): void {
    this.#api.close();
  }

  #resolve(symbol: Declared): Declared {
    return symbol.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }

  #isOwn({ declarations }: Declared): boolean {
    return declarations.some((declaration) => declaration.path.startsWith(this.#folder));
  }
}

function alternativesOf(type: Type): readonly Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

function isPublic({ name, valueDeclaration }: Declared): boolean {
  if (/^(__)?#/.test(name)) return false;
  const declaration = valueDeclaration?.resolve();
  return (
    declaration === undefined || !(getCombinedModifierFlags(declaration) & ModifierFlags.NonPublicAccessibilityModifier)
  );
}

/** The compiler calls the member `[Symbol.iterator]` `__@iterator@12`, with a number that differs between programs. */
function nameOf(member: Declared): string {
  return member.name.replace(/^__@(\w+)@\d+$/, "[Symbol.$1]");
}
