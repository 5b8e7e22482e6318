/**
 * The schema in the bytes of a state or delta, which lets replicas with different releases of a schema work together.
 *
 * A type is written as one byte. A `mapOf`, `list` or `tree` is followed by the type that it contains. A `map` is
 * followed by the names and types of those fields that occur in the bytes, so a small delta stays small however large
 * the schema is. The receiver compares this with its own schema. It adds the fields that it does not know to the type
 * of its stored data, and can then merge and forward them like any other field.
 */

import { MalformedInput, type Reader, text, uint, type Writer } from "@quorate/kernel";

import { type Key } from "./causal/stores.ts";
import { CrdtError } from "./errors.ts";
import { boundedCounter } from "./types/bounded-counter.ts";
import { counter, growCounter, upDownCounter } from "./types/counter.ts";
import { disableWinsFlag, flag } from "./types/flag.ts";
import { jsonDocument } from "./types/json.ts";
import { list, ListType } from "./types/list.ts";
import { map, mapOf, MapOfType, MapType } from "./types/map.ts";
import { lww, mv } from "./types/register.ts";
import { growSet, removeWinsSet, set, twoPhaseSet } from "./types/set.ts";
import { tree, TreeType } from "./types/tree.ts";
import { type AnyType } from "./types/type.ts";

/**
 * The fields of a map that occur in the bytes being written, numbered from 1. If a field contains another map, `inner`
 * has that map's fields.
 */
export type UsedFields = Map<string, { readonly number: number; readonly inner: UsedFields }>;

/** A field in a received schema. If the field contains another map, `inner` has that map's fields. */
export interface Field {
  readonly name: Key;
  readonly inner: readonly Field[];
}

interface Schema {
  readonly type: AnyType;
  /** The fields of the outermost map in `type`, in the order of their numbers. */
  readonly fields: readonly Field[];
}

type Container = (inner: AnyType) => AnyType;

/** A type's byte is its index here. Stored data depends on these numbers, so add new types only at the end. */
const KINDS: readonly (AnyType | Container | "map")[] = [
  "map",
  mapOf,
  list,
  tree,
  jsonDocument,
  counter,
  growCounter,
  upDownCounter,
  boundedCounter,
  flag,
  disableWinsFlag,
  ...[lww, mv].flatMap((kind) => [kind.string, kind.number, kind.boolean, kind.json]),
  ...[set, removeWinsSet, growSet, twoPhaseSet].flatMap((kind) => [kind.string, kind.number]),
];

const MAX_DEPTH = 100;

/** Returns a type's entry in `KINDS`, and for a container also the type that it contains. */
function kindOf(type: AnyType): readonly [kind: (typeof KINDS)[number], inner?: AnyType] {
  if (type instanceof MapType) return ["map"];
  if (type instanceof MapOfType) return [mapOf, type.entries];
  if (type instanceof ListType) return [list, type.elements];
  if (type instanceof TreeType) return [tree, type.values];
  return [type];
}

/** @throws RangeError or TypeError for a schema that {@link readSchema} would not read as it was written. */
export function checkSchema(type: AnyType, depth: number = 0): void {
  if (depth > MAX_DEPTH) throw new RangeError(`a schema nests at most ${MAX_DEPTH} deep`);
  const [, contained] = kindOf(type);
  if (contained !== undefined) checkSchema(contained, depth + 1);
  if (!(type instanceof MapType)) return;
  for (const [name, field] of type.fields) {
    if (!name.isWellFormed()) throw new TypeError(`the field ${JSON.stringify(name)} has an unpaired surrogate`);
    checkSchema(field, depth + 1);
  }
}

export function writeSchema(writer: Writer, type: AnyType, used: UsedFields): void {
  const [kind, contained] = kindOf(type);
  const byte = KINDS.indexOf(kind);
  if (byte < 0) throw new TypeError("a schema must consist of the types of quorate/crdt");
  writer.byte(byte);
  if (contained !== undefined) writeSchema(writer, contained, used);
  if (kind !== "map") return;
  uint.write(writer, used.size);
  for (const [name, { inner }] of used) {
    text.write(writer, name);
    writeSchema(writer, type.child(name), inner);
  }
}

/**
 * Reads a schema, and returns `known` extended by the fields that it lacks. If it lacks none, that is `known` itself.
 * @param path - The way from the root to this type, for error messages: field names, and `*` for any element or key.
 * @throws CrdtError `wrongType`
 */
export function readSchema(reader: Reader, known: AnyType | undefined, path: readonly string[] = []): Schema {
  if (path.length > MAX_DEPTH) throw new MalformedInput("a schema is nested too deeply");
  const kind = KINDS[reader.byte()];
  if (kind === undefined) throw new MalformedInput("unknown type");
  const [knownKind, contained] = known === undefined ? [kind] : kindOf(known);
  if (knownKind !== kind) throw mismatch(path, knownKind, kind);
  if (kind === "map") return readMap(reader, known, path);
  if (typeof kind !== "function") return { type: kind, fields: [] };
  const { type, fields } = readSchema(reader, contained, [...path, "*"]);
  if (!type.removable) throw new MalformedInput("a bounded counter in a place that can be removed");
  return { type: type === contained ? known! : kind(type), fields };
}

function readMap(reader: Reader, known: AnyType | undefined, path: readonly string[]): Schema {
  const knownFields = known instanceof MapType ? known.fields : new Map<string, AnyType>();
  const count = uint.read(reader);
  if (count > reader.left) throw new MalformedInput("more fields than bytes");
  const fields = new Map<string, Field>();
  const added: [string, AnyType][] = [];
  for (let i = 0; i < count; i++) {
    const name = text.read(reader);
    if (fields.has(name)) throw new MalformedInput("duplicate field");
    const { type, fields: inner } = readSchema(reader, knownFields.get(name), [...path, name]);
    fields.set(name, { name, inner });
    if (type !== knownFields.get(name)) added.push([name, type]);
  }
  const isSame = known !== undefined && added.length === 0;
  const type = isSame ? known : map(Object.fromEntries([...knownFields, ...added]));
  return { type, fields: [...fields.values()] };
}

function mismatch(path: readonly string[], here: (typeof KINDS)[number], there: (typeof KINDS)[number]): CrdtError {
  const subject = path.length === 0 ? "the value" : `the field "${path.join(".")}"`;
  return new CrdtError(
    "wrongType",
    `${subject} has the type ${nameOf(here)} in this replica, but ${nameOf(there)} in the received bytes. ` +
      "A type cannot change: keep the old one, and add a field with a new name for the new type",
  );
}

function nameOf(kind: (typeof KINDS)[number]): string {
  if (kind === "map") return kind;
  // Minifiers rename functions, so we cannot use the container function's own name. Instead we create a type with it,
  // such as `list(flag)`, and read that type's name.
  if (typeof kind === "function") return kind(flag).name.split("(")[0]!;
  return kind === jsonDocument ? "jsonDocument" : kind.name.replace(/\((\w+)\)/, ".$1");
}
