/**
 * Parsers that validate the JSON forms of clocks. Writing needs no counterpart, because stamps are plain objects, and
 * vectors and sets have `toJSON`.
 */

import { type Actor } from "./actor.ts";
import { type DottedEntry, DottedSet } from "./dotted-set.ts";
import { ClockError } from "./errors.ts";
import { COUNTS, type HybridStamp } from "./hybrid.ts";
import { type LamportStamp } from "./lamport.ts";

type Fields = { readonly [name: string]: unknown };

/**
 * Parses the JSON form of a Lamport stamp.
 * @throws ClockError `malformed`
 * @example
 * lamportFromJSON({ time: 2, actor: "ada" }).time; // 2
 */
export function lamportFromJSON(json: unknown): LamportStamp {
  const { time, actor } = fields(json);
  return { time: integer(time, 0), actor: name(actor) };
}

/**
 * Parses the JSON form of a hybrid stamp.
 * @throws ClockError `malformed`
 * @example
 * hybridFromJSON({ ms: 5000, count: 0, actor: "n1" }).ms; // 5000
 */
export function hybridFromJSON(json: unknown): HybridStamp {
  const { ms, count, actor } = fields(json);
  return { ms: integer(ms, 0), count: integer(count, 0, COUNTS - 1), actor: name(actor) };
}

/**
 * Parses the JSON form of a dotted version vector set.
 * @param value - Parses a value; throws if it is invalid.
 * @throws ClockError `malformed`
 * @example
 * const json = JSON.stringify(new DottedSet().write(VersionVector.empty, "s1", "milk"));
 * dottedSetFromJSON(JSON.parse(json), String).values; // ["milk"]
 */
export function dottedSetFromJSON<T>(json: unknown, value: (json: unknown) => T): DottedSet<T> {
  const { entries } = fields(json);
  const read = array(entries).map((entry): DottedEntry<T> => {
    const { actor, counter, values, changed } = fields(entry);
    return {
      actor: name(actor),
      counter: integer(counter, 1),
      values: array(values).map(value),
      changed: integer(changed, 0),
    };
  });
  for (const [i, { actor, counter, values }] of read.entries()) {
    if (values.length > counter) throw malformed("more values than writes");
    if (i > 0 && actor <= read[i - 1]!.actor) throw malformed("actors out of order");
  }
  return new DottedSet(read);
}

function fields(json: unknown): Fields {
  if (typeof json === "object" && json !== null && !Array.isArray(json)) return json as Fields;
  throw malformed("an object was expected");
}

function array(json: unknown): readonly unknown[] {
  if (Array.isArray(json)) return json as readonly unknown[];
  throw malformed("an array was expected");
}

function name(json: unknown): Actor {
  if (typeof json === "string" && json !== "") return json;
  throw malformed("an actor must be a non-empty string");
}

function integer(json: unknown, least: number, most: number = Number.MAX_SAFE_INTEGER): number {
  if (Number.isSafeInteger(json) && (json as number) >= least && (json as number) <= most) {
    return json as number;
  }
  throw malformed(`an integer between ${least} and ${most} was expected`);
}

function malformed(what: string): ClockError {
  return new ClockError("malformed", what);
}
