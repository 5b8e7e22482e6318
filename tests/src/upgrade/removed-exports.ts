/** Compares the entry points, exports and members of a release's package with the current ones. */

import { CURRENT, type Release } from "@quorate/testkit/releases";
import { SymbolFlags, type Type, TypeFlags } from "typescript/sync";

import { CONTENT, Declarations, PARAMETERS, RESULT } from "./declarations.ts";
import type { Removal } from "./upgrade-steps.ts";

/**
 * Generic types can produce new types without end, so the comparison follows only this many steps from an export. That
 * reaches a field of a method's option, and a field of the result that a method promises.
 */
const MAX_STEPS = 4;

/**
 * The members that carry a protocol's own messages, records and timers. A driver passes those on without looking into
 * them, so their fields are not compared.
 */
const OPAQUE = new Set(["Message", "Record", "Timer", "onMessage", "onTimer", "recover", "timer", "urgent"]);

interface RemovedMember {
  readonly removal: Removal;
  /** The member's name where it was declared, such as `CallOptions.signal` for all options that inherit it. */
  readonly declaredAs: string;
}

/** Returns the removed entry points, exports and members. It leaves out what was removed together with its owner. */
export function removedExports(release: Release): readonly Removal[] {
  using before = new Declarations(release);
  using now = new Declarations(CURRENT);
  const comparison = new MemberComparison(before, now);
  const removals: Removal[] = [];
  const members: RemovedMember[] = [];
  for (const [entryPoint, exports] of before.entryPoints) {
    const remaining = now.entryPoints.get(entryPoint);
    if (remaining === undefined) {
      removals.push([entryPoint]);
      continue;
    }
    // A value can be missing from the code while its declaration stays, for example after a change to `export type`.
    const [oldValues, values] = [release.load<object>(entryPoint), CURRENT.load<object>(entryPoint)];
    for (const [name, symbol] of exports) {
      const successor = remaining.get(name);
      if (successor === undefined || (name in oldValues && !(name in values))) removals.push([name, entryPoint]);
      else members.push(...comparison.removed(name, [], before.typesOf(symbol), now.typesOf(successor)));
    }
  }
  // If a type has lost a member, its heirs have too, and the changelog need not list them.
  const all = new Set(members.map(({ removal }) => removal.join()));
  const own = members.filter(({ removal, declaredAs }) => removal.join() === declaredAs || !all.has(declaredAs));
  return [...removals, ...own.map(({ removal }) => removal)];
}

/**
 * Follows an export's types in both packages at once. That also finds the options whose type has no exported name, and
 * lets such a type be renamed.
 */
class MemberComparison {
  readonly #before: Declarations;
  readonly #now: Declarations;
  /** The ids of the release's exported symbols. Their types are compared under their own names. */
  readonly #exported: ReadonlySet<number>;
  /** For each pair of old and new types that was compared, the fewest steps that have led to it. */
  readonly #compared = new Map<string, number>();

  constructor(before: Declarations, now: Declarations) {
    this.#before = before;
    this.#now = now;
    this.#exported = new Set(before.entryPoints.values().flatMap((exports) => exports.values().map(({ id }) => id)));
  }

  /** @param steps - The steps that lead from the export to these types. */
  removed(
    name: string,
    steps: readonly string[],
    oldTypes: readonly Type[],
    newTypes: readonly Type[],
  ): RemovedMember[] {
    const pair = `${oldTypes.map(({ id }) => id).join()} ${newTypes.map(({ id }) => id).join()}`;
    if (steps.length >= (this.#compared.get(pair) ?? MAX_STEPS)) return [];
    this.#compared.set(pair, steps.length);
    const remaining = this.#now.partsOf(newTypes);
    return Array.from(this.#before.partsOf(oldTypes)).flatMap(([step, types]) => {
      const successors = remaining.get(step);
      if (successors === undefined && isMember(step)) {
        return {
          removal: namesOf(name, steps, step),
          declaredAs: `${this.#before.declarerOf(oldTypes, step)}.${step}`,
        };
      }
      const unnamed = OPAQUE.has(step) ? [] : types.flatMap((type) => this.#unnamed(type));
      return unnamed.length === 0 ? [] : this.removed(name, [...steps, step], unnamed, successors ?? []);
    });
  }

  /** Returns the alternatives of a type that have to be compared where they are used. */
  #unnamed(type: Type): readonly Type[] {
    if (!(type.flags & (TypeFlags.StructuredType | TypeFlags.StringLiteral))) return [];
    const symbol = type.getAliasSymbol() ?? type.getSymbol();
    // A class that the package does not export is a part of its implementation.
    if (symbol !== undefined && (this.#exported.has(symbol.id) || symbol.flags & SymbolFlags.Class)) return [];
    return type.isUnionType() ? type.getTypes().flatMap((each) => this.#unnamed(each)) : [type];
  }
}

function isMember(step: string): boolean {
  return ![PARAMETERS, RESULT, CONTENT].includes(step);
}

/** An export's own member is called `Type.member`. An option or a string has its own name, and that of its place. */
function namesOf(name: string, steps: readonly string[], member: string): Removal {
  if (steps.length === 0 && !member.startsWith('"')) return [`${name}.${member}`];
  return [member, [name, ...steps.filter(isMember)].join(".")];
}
