/**
 * The bytes of states and deltas: a header, the context, and the dot store.
 *
 *     version    of the format, one byte
 *     written    ms and count: the latest time of a write
 *     actors     in ascending order; the rest refers to them by their position here. Each has its name, and its counter
 *                in the version that a replica needs to merge these bytes (`after`), which is usually 0
 *     merged      for each actor the ranges of merged dots after that counter, as distances and lengths
 *     context    1 if it equals `merged`; otherwise 0, and for each actor the ranges of the other observed dots
 *     schema     the type, with those fields that occur in the store (see `schema.ts`)
 *     store      a leaf: number of dots, and for each one actor, counter, item
 *                a node: twice the number of keys, plus 1 if it is complete, and for each one key and store
 *
 * Actors, keys and dots are sorted, so that replicas in the same state write the same bytes. Keys are written without
 * the prefix that they share with the previous one, a field as its number in the schema, and the time of a write as its
 * distance from the latest one.
 *
 * A list element's first position is written in place of its key, which follows from it (see `position-codec.ts`). A
 * sender that has removed the element no longer knows that position, and writes "no position" and the key.
 *
 * A delta is written directly from the state: the dots that were added, at the changed places, with a context of the
 * added and removed dots. It contains no other dots, so it can be joined to any state, in any order.
 */

import { type Actor, actorCodec, compareActors, COUNTS, VersionVector } from "@quorate/clocks";
import { bool, MalformedInput, Reader, text, uint, Writer } from "@quorate/kernel";

import { CausalContext } from "./causal/context.ts";
import { counterOf, indexOf, MAX_COUNTER, pack, type PackedDot } from "./causal/dots.ts";
import { MAX_MS, type State, type Touched, type Timestamp } from "./causal/state.ts";
import { isEmpty, type Key, Leaf, Node, type Store } from "./causal/stores.ts";
import { CrdtError } from "./errors.ts";
import { PositionReader, PositionWriter } from "./position-codec.ts";
import { type PositionTable } from "./position-table.ts";
import { elementKey, type Position, type Positioned } from "./position.ts";
import { type Field, readSchema, type UsedFields, writeSchema } from "./schema.ts";
import { MapType } from "./types/map.ts";
import { type AnyType } from "./types/type.ts";

const VERSION = 4;

/**
 * Maximum nesting depth of stores. It must fit the deepest schema, whose 100 levels take up to two levels of stores
 * each, and within that JSON with {@link MAX_NESTING} levels, each of which takes up to four.
 */
const MAX_DEPTH = 500;

/** A decoded state or delta, not merged yet. */
export interface Incoming {
  /** All observed dots. */
  readonly context: CausalContext;
  /** The dots of the changes that this state or delta contains. */
  readonly merged: CausalContext;
  readonly store: Store;
  /** The dots in `store`, except those whose items were amended. */
  readonly unchanged: ReadonlySet<PackedDot>;
  /** The receiver's type, extended by the fields that only these bytes have. */
  readonly type: AnyType;
  readonly written: Timestamp;
  /** The version that a replica must have reached before it can merge this input. */
  readonly after: VersionVector;
}

/** The part of a state to encode: all of it, or a delta if `touched` is given. */
export interface Outgoing {
  readonly context: CausalContext;
  readonly merged: CausalContext;
  readonly written: Timestamp;
  readonly after: VersionVector;
  readonly touched: Touched | undefined;
}

export function write(type: AnyType, state: State, outgoing: Outgoing): Uint8Array {
  const { context, merged, written, after, touched } = outgoing;
  const writer = new Writer();
  writer.byte(VERSION);
  uint.write(writer, written.ms);
  uint.write(writer, written.count);
  const required = after.actors.map((actor) => state.indexes.get(actor)!);
  const indexes = [...context.indexes(), ...required.filter((at) => context.highest(at) === 0)];
  indexes.sort((a, b) => compareActors(state.actors[a]!, state.actors[b]!));
  const starts = indexes.map((index) => after.get(state.actors[index]!));
  uint.write(writer, indexes.length);
  const places: number[] = [];
  for (const [place, index] of indexes.entries()) {
    places[index] = place;
    actorCodec.write(writer, state.actors[index]!);
    uint.write(writer, starts[place]!);
  }
  for (const [place, index] of indexes.entries()) writeRanges(writer, merged, index, starts[place]!);
  const same = merged.includes(context);
  bool.write(writer, same);
  if (!same) {
    const others = context.minus(merged);
    for (const index of indexes) writeRanges(writer, others, index, 0);
  }
  // The schema precedes the store, but only writing the store shows which fields the schema has to describe. So the two
  // are written in the opposite order, and swapped in the result. That saves allocating a second buffer for each delta.
  const used: UsedFields = new Map();
  const only = touched === undefined ? undefined : context;
  const storeAt = writer.length;
  const actors = indexes.map((index) => state.actors[index]!);
  new StoreWriter(writer, actors, places, only, written).write(type, state.root, touched, used);
  const schemaAt = writer.length;
  writeSchema(writer, type, used);
  const bytes = writer.finish();
  const schemaLength = bytes.length - schemaAt;
  bytes.copyWithin(storeAt + schemaLength, storeAt, schemaAt);
  for (let i = 0; i < schemaLength; i++) bytes[storeAt + i] = writer.bytes[schemaAt + i]!;
  return bytes;
}

function writeRanges(writer: Writer, context: CausalContext, index: number, start: number): void {
  const ranges: number[] = [];
  context.eachRange(index, (from, to) => ranges.push(from, to));
  uint.write(writer, ranges.length / 2);
  let end = start;
  for (let i = 0; i < ranges.length; i += 2) {
    uint.write(writer, ranges[i]! - end);
    uint.write(writer, ranges[i + 1]! - ranges[i]!);
    end = ranges[i + 1]!;
  }
}

class StoreWriter {
  private readonly writer: Writer;
  /** Maps the replica's index of an actor to that actor's position in the encoded header. */
  private readonly places: readonly number[];
  /** For a delta, the dots to write. If undefined, all dots are written. */
  private readonly only: CausalContext | undefined;
  private readonly latest: Timestamp;
  /** The actors in the encoded header. */
  private readonly actors: readonly Actor[];
  /** Created for the first position, because the deltas of most types have none. */
  private positions: PositionWriter | undefined = undefined;

  constructor(
    writer: Writer,
    actors: readonly Actor[],
    places: readonly number[],
    only: CausalContext | undefined,
    latest: Timestamp,
  ) {
    this.latest = latest;
    this.writer = writer;
    this.actors = actors;
    this.places = places;
    this.only = only;
  }

  write(type: AnyType, store: Store | undefined, touched: Touched | undefined, used: UsedFields): void {
    if (type.leaf) this.writeLeaf(type, store as Leaf | undefined);
    else this.writeNode(type, store as Node | undefined, touched, used);
  }

  private writeLeaf(type: AnyType, leaf: Leaf | undefined): void {
    const { writer, only } = this;
    const dots = leaf?.dots ?? [];
    if (dots.length === 1 && (only === undefined || only.has(dots[0]!))) {
      writer.byte(1);
      return this.writeDot(type, leaf!, 0);
    }
    const chosen: number[] = [];
    for (let at = 0; at < dots.length; at++) {
      if (only === undefined || only.has(dots[at]!)) chosen.push(at);
    }
    chosen.sort((a, b) => this.compareDots(dots[a]!, dots[b]!));
    uint.write(writer, chosen.length);
    for (const at of chosen) this.writeDot(type, leaf!, at);
  }

  private writeDot(type: AnyType, leaf: Leaf, at: number): void {
    const dot = leaf.dots[at]!;
    uint.write(this.writer, this.places[indexOf(dot)]!);
    uint.write(this.writer, counterOf(dot));
    const item = leaf.items[at];
    if (type.dated) uint.write(this.writer, this.latest.ms - (item as Timestamp).ms);
    type.item?.write(this.writer, item);
    if (type.positioned) this.writePosition((item as Positioned).place);
  }

  private writePosition(position: Position | undefined): void {
    (this.positions ??= new PositionWriter(this.writer, this.actors)).write(position);
  }

  private compareDots(a: PackedDot, b: PackedDot): number {
    return this.places[indexOf(a)]! - this.places[indexOf(b)]! || a - b;
  }

  private writeNode(type: AnyType, node: Node | undefined, touched: Touched | undefined, used: UsedFields): void {
    const { writer } = this;
    const delta = this.only !== undefined;
    const keys = [...((delta ? touched?.children : node?.children)?.keys() ?? [])];
    // Usually all keys are strings. The native sort then gives the same order as `compareKeys`: by code units.
    if (keys.every((key) => typeof key === "string")) keys.sort();
    else keys.sort(compareKeys);
    uint.write(writer, keys.length * 2 + (!delta || touched?.whole === true ? 1 : 0));
    let before = "";
    for (const key of keys) {
      let inner = used;
      const child = node?.children.get(key);
      if (type.positioned) {
        this.writePosition((child as Node | undefined)?.position);
        if (child === undefined) writeKey(writer, key, before);
      } else if (!(type instanceof MapType)) writeKey(writer, key, before);
      else if (typeof key === "number") writer.byte(0);
      else {
        if (!used.has(key)) used.set(key, { number: used.size + 1, inner: new Map() });
        const field = used.get(key)!;
        uint.write(writer, field.number);
        inner = field.inner;
      }
      if (typeof key === "string") before = key;
      this.write(type.child(key), child, touched?.children?.get(key), inner);
    }
  }
}

/** Orders keys with numbers before strings, each in ascending order. */
function compareKeys(a: Key, b: Key): number {
  if (typeof a !== typeof b) return typeof a === "number" ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * Writes a key. A number n is written as 2n + 1. A string is written as twice the length of the prefix that it shares
 * with the previous key, followed by the remaining text.
 */
function writeKey(writer: Writer, key: Key, before: string): void {
  if (typeof key === "number") return uint.write(writer, key * 2 + 1);
  let shared = 0;
  while (shared < before.length && before.charCodeAt(shared) === key.charCodeAt(shared)) shared++;
  // Do not end the shared prefix inside a surrogate pair, because half a pair is not valid text.
  if (shared > 0 && isHighSurrogate(key.charCodeAt(shared - 1))) shared--;
  uint.write(writer, shared * 2);
  text.write(writer, shared === 0 ? key : key.slice(shared));
}

function isHighSurrogate(code: number): boolean {
  return code >= 0xd800 && code < 0xdc00;
}

/** Returns the index of an actor, or throws if there are too many. */
export type Intern = (actor: Actor) => number;

/** Decodes a state or a delta of a schema. @throws CrdtError `malformed` or `wrongType` */
export function read(input: Uint8Array, type: AnyType, table: PositionTable, intern: Intern): Incoming {
  if (!ArrayBuffer.isView(input)) {
    throw new CrdtError(
      "malformed",
      "a state or a delta must be a Uint8Array; convert an ArrayBuffer with new Uint8Array(buffer)",
    );
  }
  try {
    return readAll(new Reader(input), type, table, intern);
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    throw new CrdtError("malformed", `not a state or a delta: ${error.message}`);
  }
}

function readAll(reader: Reader, known: AnyType, table: PositionTable, intern: Intern): Incoming {
  if (reader.byte() !== VERSION) throw new MalformedInput("unknown format version");
  const written = { ms: uint.read(reader), count: uint.read(reader) };
  if (written.ms > MAX_MS || written.count >= COUNTS) throw new MalformedInput("time out of range");
  const count = uint.read(reader);
  if (count > reader.left) throw new MalformedInput("more actors than bytes");
  const indexes: number[] = [];
  const actors: Actor[] = [];
  const required: Actor[] = [];
  const starts: number[] = [];
  for (let i = 0; i < count; i++) {
    const actor = actorCodec.read(reader);
    if (i > 0 && actor <= actors[i - 1]!) throw new MalformedInput("actors out of order");
    actors.push(actor);
    indexes.push(intern(actor));
    starts.push(uint.read(reader));
    if (starts[i]! > 0) required.push(actor);
  }
  const merged = new CausalContext();
  for (const [i, index] of indexes.entries()) readRanges(reader, merged, index, starts[i]!);
  let context = merged;
  if (!bool.read(reader)) {
    context = new CausalContext();
    for (const index of indexes) readRanges(reader, context, index, 0);
    context.merge(merged);
  }
  const { type, fields } = readSchema(reader, known);
  const stores = new StoreReader(reader, new PositionReader(reader, actors, table), indexes, context, written);
  const store = stores.read(type, fields, MAX_DEPTH);
  if (reader.left > 0) throw new MalformedInput("bytes after the end");
  for (const dot of stores.amended) stores.seen.delete(dot);
  const after = VersionVector.ofSorted(
    required,
    starts.filter((start) => start > 0),
  );
  return { context, merged, store, unchanged: stores.seen, type, written, after };
}

function readRanges(reader: Reader, context: CausalContext, index: number, start: number): void {
  const count = uint.read(reader);
  if (count * 2 > reader.left) throw new MalformedInput("more ranges than bytes");
  let end = start;
  for (let i = 0; i < count; i++) {
    const distance = uint.read(reader);
    const from = end + distance;
    const to = from + uint.read(reader);
    if (distance === 0 || (i > 0 && distance === 1)) throw new MalformedInput("ranges touch");
    if (to > MAX_COUNTER) throw new MalformedInput("counter too large");
    context.addRange(index, from, to);
    end = to;
  }
}

class StoreReader {
  private readonly reader: Reader;
  private readonly positions: PositionReader;
  /** Maps an actor's position in the encoded header to the replica's index of that actor. */
  private readonly indexes: readonly number[];
  private readonly context: CausalContext;
  /** The latest write time according to the header. A write with a later time makes the input malformed. */
  private readonly latest: Timestamp;
  readonly seen = new Set<PackedDot>();
  readonly amended: PackedDot[] = [];

  constructor(
    reader: Reader,
    positions: PositionReader,
    indexes: readonly number[],
    context: CausalContext,
    latest: Timestamp,
  ) {
    this.latest = latest;
    this.reader = reader;
    this.positions = positions;
    this.indexes = indexes;
    this.context = context;
  }

  read(type: AnyType, fields: readonly Field[], depth: number): Store {
    if (depth === 0) throw new MalformedInput("nested too deeply");
    return type.leaf ? this.readLeaf(type) : this.readNode(type, fields, depth);
  }

  private readLeaf(type: AnyType): Leaf {
    const { reader } = this;
    const leaf = new Leaf();
    const count = uint.read(reader);
    if (count * 2 > reader.left) throw new MalformedInput("more dots than bytes");
    for (let i = 0; i < count; i++) {
      const index = this.indexes[uint.read(reader)];
      if (index === undefined) throw new MalformedInput("a dot without an actor");
      const counter = uint.read(reader);
      if (!this.context.hasCounter(index, counter) || counter === 0) {
        throw new MalformedInput("a dot that is not in the context");
      }
      const dot = pack(index, counter);
      if (this.seen.has(dot)) throw new MalformedInput("duplicate dot");
      this.seen.add(dot);
      const distance = type.dated ? uint.read(reader) : 0;
      const item = type.item?.read(reader);
      if (type.dated) this.restoreDate(item as Timestamp, distance);
      if (type.positioned) this.restorePlace(item as Positioned);
      if (type.isAmended?.(item) === true) this.amended.push(dot);
      leaf.insert(dot, item);
    }
    return leaf;
  }

  /**
   * Sets a decoded item's timestamp, which was encoded as `distance` milliseconds before the latest write time in the
   * header.
   */
  private restoreDate(item: { ms: number; readonly count: number }, distance: number): void {
    const { latest } = this;
    if (distance > latest.ms) throw new MalformedInput("time out of range");
    if (distance === 0 && item.count > latest.count) {
      throw new MalformedInput("a write after the latest time");
    }
    item.ms = latest.ms - distance;
  }

  /** Sets a decoded move's target, which follows the rest of the item. */
  private restorePlace(item: { place: Position }): void {
    const place = this.positions.read();
    if (place === undefined) throw new MalformedInput("a move without a position");
    item.place = place;
  }

  private readNode(type: AnyType, fields: readonly Field[], depth: number): Node {
    const { reader } = this;
    const header = uint.read(reader);
    const node = new Node();
    node.whole = header % 2 === 1;
    const count = Math.floor(header / 2);
    if (count > reader.left) throw new MalformedInput("more keys than bytes");
    let before: Key | undefined;
    for (let i = 0; i < count; i++) {
      const field = type instanceof MapType ? readField(reader, fields) : undefined;
      const position = type.positioned ? this.positions.read() : undefined;
      const name = position === undefined ? field?.name : elementKey(position);
      const key: Key = name ?? readKey(reader, typeof before === "string" ? before : "");
      if (before !== undefined && compareKeys(before, key) >= 0) {
        throw new MalformedInput("keys out of order");
      }
      if (!type.isKey(key)) throw new MalformedInput("a key that is not in the schema");
      before = key;
      const child = this.read(type.child(key), field?.inner ?? fields, depth - 1);
      if (position !== undefined) (child as Node).position = position;
      else if (type.positioned && !isEmpty(child)) throw new MalformedInput("a list element without a position");
      node.children.set(key, child);
    }
    return node;
  }
}

/** Field number 0 stands for the key that records that a map exists. That key is not one of the schema's fields. */
const NO_FIELD: Field = { name: 0, inner: [] };

function readField(reader: Reader, fields: readonly Field[]): Field {
  const number = uint.read(reader);
  if (number > fields.length) throw new MalformedInput("a field that is not in the schema");
  return fields[number - 1] ?? NO_FIELD;
}

function readKey(reader: Reader, before: string): Key {
  const header = uint.read(reader);
  if (header % 2 === 1) return (header - 1) / 2;
  const shared = header / 2;
  if (shared > before.length) throw new MalformedInput("a key shares more than the previous key has");
  if (isHighSurrogate(before.charCodeAt(shared - 1))) {
    throw new MalformedInput("a key splits a surrogate pair");
  }
  return before.slice(0, shared) + text.read(reader);
}
