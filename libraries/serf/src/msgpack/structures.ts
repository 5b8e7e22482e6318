/** Composite MessagePack values: records, lists and maps. */

import type { Reader } from "@quorate/kernel";

import {
  arrayHead,
  mapHead,
  type Pack,
  PackWriter,
  readArrayHead,
  readMapHead,
  skip,
  takeNil,
  text,
} from "./primitives.ts";

/** Name on the wire and type of each field of `T`. */
export type PackFields<T> = { readonly [K in keyof T]-?: readonly [name: string, pack: Pack<T[K]>] };

/**
 * Creates a codec for a Go struct, which is encoded as a map with its fields sorted by name. The decoder accepts any
 * order, skips unknown fields, and gives missing fields their zero values.
 */
export function record<T extends object>(fields: PackFields<T>): Pack<T> {
  const entries = Object.entries<readonly [string, Pack<unknown>]>(fields)
    .map(([key, [name, pack]]) => ({ key, name, pack, encodedName: [...packed(new PackWriter("old"), text, name)] }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const byName = new Map(entries.map((entry) => [entry.name, entry]));
  const sent = entries.filter(({ name }) => name !== "");
  const zero = Object.fromEntries(entries.map(({ key, pack }) => [key, pack.zero]));
  return {
    // The mapped type above guarantees that `fields` has exactly the keys of T.
    zero: Object.freeze({ ...zero }) as T,
    write(writer, value) {
      const source = value as { readonly [key: string]: unknown };
      let pairs = 0;
      for (const { key, pack } of sent) if (pack.omits?.(source[key]) !== true) pairs++;
      mapHead(writer, pairs);
      for (const { key, encodedName, pack } of sent) {
        const field = source[key];
        if (pack.omits?.(field) === true) continue;
        for (const byte of encodedName) writer.byte(byte);
        pack.write(writer, field);
      }
    },
    read(reader) {
      const value: { [key: string]: unknown } = { ...zero };
      const pairs = readMapHead(reader);
      for (let at = 0; at < pairs; at++) {
        // Agents send the fields in order, so the name need not be decoded if it is the expected one.
        const expected = sent[at];
        const entry = expected && takeBytes(reader, expected.encodedName) ? expected : byName.get(text.read(reader));
        if (entry === undefined) skip(reader);
        else value[entry.key] = entry.pack.read(reader);
      }
      return value as T;
    },
  };
}

/** Consumes `expected` if the input continues with it, and returns whether it does. */
function takeBytes(reader: Reader, expected: readonly number[]): boolean {
  const { bytes, offset } = reader;
  for (let i = 0; i < expected.length; i++) if (bytes[offset + i] !== expected[i]) return false;
  reader.offset += expected.length;
  return true;
}

/** A field that is omitted if it is undefined (Go's `omitempty`). */
export function optional<T>(item: Pack<T>): Pack<T | undefined> {
  return {
    zero: undefined,
    omits: (value) => value === undefined,
    write(writer, value) {
      if (value !== undefined) item.write(writer, value);
    },
    read: (reader) => (takeNil(reader) ? undefined : item.read(reader)),
  };
}

/** A value, or `nil` for undefined. */
export function nullable<T>(item: Pack<T>): Pack<T | undefined> {
  return {
    zero: undefined,
    write(writer, value) {
      if (value === undefined) writer.byte(0xc0);
      else item.write(writer, value);
    },
    read: (reader) => (takeNil(reader) ? undefined : item.read(reader)),
  };
}

/** An array. `nil` decodes to an empty list. */
export function list<T>(item: Pack<T>): Pack<readonly T[]> {
  return {
    zero: [],
    write(writer, values) {
      arrayHead(writer, values.length);
      for (const value of values) item.write(writer, value);
    },
    read(reader) {
      const values: T[] = [];
      for (let items = readArrayHead(reader); items > 0; items--) values.push(item.read(reader));
      return values;
    },
  };
}

/** A map with string keys. `nil` decodes to an empty map. */
export function dictionary<T>(item: Pack<T>): Pack<ReadonlyMap<string, T>> {
  return {
    zero: new Map(),
    write(writer, values) {
      mapHead(writer, values.size);
      for (const [key, value] of values) {
        text.write(writer, key);
        item.write(writer, value);
      }
    },
    read(reader) {
      const values = new Map<string, T>();
      for (let pairs = readMapHead(reader); pairs > 0; pairs--) {
        values.set(text.read(reader), item.read(reader));
      }
      return values;
    },
  };
}

/** Encodes a single value. */
export function packed<T>(writer: PackWriter, pack: Pack<T>, value: T): Uint8Array {
  writer.length = 0;
  pack.write(writer, value);
  return writer.finish();
}

/** A codec for `T` that uses the encoding of another type. */
export function mapped<T, Wire>(wire: Pack<Wire>, to: (value: T) => Wire, from: (wire: Wire) => T): Pack<T> {
  return {
    // Compute the zero value (Go's default for a missing field) only on demand. Some message types have none, and it is
    // never needed for them because they are not used as fields.
    get zero() {
      return from(wire.zero);
    },
    write: (writer, value) => wire.write(writer, to(value)),
    read: (reader) => from(wire.read(reader)),
  };
}

/** A constant field, such as a union's `type` tag. It is not transmitted, and is filled in when decoding. */
export function is<const T extends string>(value: T): readonly [name: string, pack: Pack<T>] {
  return ["", { zero: value, write: () => {}, read: (reader) => (skip(reader), value) }];
}
