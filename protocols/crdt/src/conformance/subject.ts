/** The interface between the suite and the types that it tests. */

import { type Random } from "@quorate/kernel";

import { type Crdt } from "../crdt.ts";
import { sameBytes } from "../same-bytes.ts";

/** A type under test. `Edit` is plain data that can be applied to any replica in any state. */
export interface Subject<Value, Handle, Edit> {
  readonly name: string;
  /** Creates an empty replica. */
  open(actor: string): Crdt<Value, Handle>;
  /** Decodes a replica. */
  decode(bytes: Uint8Array, actor: string): Crdt<Value, Handle>;
  /**
   * Draws an edit that is valid in every state: indexes, for example, are taken modulo the length.
   */
  draw(random: Random): Edit;
  apply(handle: Handle, edit: Edit, actor: string): void;
  /** A sequential reference implementation. */
  model(): Model<Edit>;
  /** Extracts the part of a value that is compared with the model. If omitted, the whole value is compared. */
  look?(value: Value): unknown;
}

export interface Model<Edit> {
  apply(edit: Edit): void;
  /** The model's value. It is compared deeply, ignoring the order of sets. */
  readonly value: unknown;
}

/** A test case, which searches for a violation of one guarantee in PROTOCOL.md. */
export interface Case {
  /** The guarantee's id in PROTOCOL.md, such as `crdt-P1`. */
  readonly promise: string;
  readonly title: string;
  /**
   * Runs the case with one seed.
   * @throws ConformanceViolation
   */
  run<Value, Handle, Edit>(subject: Subject<Value, Handle, Edit>, seed: number): void;
}

/** A type has violated a guarantee. */
export class ConformanceViolation extends Error {
  override readonly name = "ConformanceViolation";
}

/** Fails unless both values are equal. */
export function same(actual: unknown, expected: unknown, claim: string): void {
  const areBytes = actual instanceof Uint8Array && expected instanceof Uint8Array;
  if (actual === expected || (areBytes && sameBytes(actual, expected))) return;
  const [left, right] = [show(actual), show(expected)];
  if (left !== right) throw new ConformanceViolation(`${claim}: ${left} instead of ${right}`);
}

/** Fails unless two replicas have equal values, versions and encodings. */
export function agree<Handle>(a: Crdt<unknown, Handle>, b: Crdt<unknown, Handle>, claim: string): void {
  same(a.value, b.value, claim);
  same(a.version, b.version, `${claim}, versions`);
  same(a.encode(), b.encode(), `${claim}, bytes`);
}

/** Formats plain data as a canonical string, so that equal data give equal strings. */
function show(value: unknown): string {
  if (value instanceof Set) return `{${Array.from(value, show).toSorted().join(", ")}}`;
  if (value instanceof Uint8Array) return `<${value.join(" ")}>`;
  if (Array.isArray(value)) return `[${value.map(show).join(", ")}]`;
  if (typeof value !== "object" || value === null) return value === undefined ? "undefined" : JSON.stringify(value);
  const entries = Object.entries(value).filter(([, entry]) => entry !== undefined);
  return `{${entries
    .map(([key, entry]) => `${JSON.stringify(key)}: ${show(entry)}`)
    .toSorted()
    .join(", ")}}`;
}
