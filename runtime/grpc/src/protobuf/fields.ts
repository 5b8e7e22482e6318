/**
 * The fields of a message description: a number, a kind, and the corresponding TypeScript type.
 *
 * Scalars have the defaults of proto3. An absent nested message is `undefined`; a oneof is `undefined` or the member
 * that is set, distinguished by `type`.
 */

import type { Writer } from "./writer.ts";

/** The kinds of scalars. Reader and Writer have one method each, with the same name. */
export type ScalarKind = "bytes" | "string" | "bool" | "int32" | "uint32" | "int64" | "uint64" | "id64";

/** A field of type T. Created by the functions below. */
export interface Field<T> {
  readonly shape: "scalar" | "nested" | "repeated" | "repeatedNested" | "oneof";
  readonly number: number;
  readonly scalar: ScalarKind;
  /** The value of an absent field. A repeated field gets a new empty array instead. */
  readonly fallback: T;
  /** The codec of a nested message. */
  readonly codec: CodecSource | undefined;
  /** The members of a oneof. */
  readonly members: Readonly<Record<string, Field<unknown>>> | undefined;
}

/** The codec of a nested message. For a recursive message, this is a function that returns the codec. */
// `object` is precise enough, because the message's type is only needed where the field is created.
type CodecSource = object;

/** The type of a field's values. */
export type ValueOf<F> = F extends Field<infer T> ? T : never;

/** A oneof that is set: the name of the member and its value. */
export type OneOf<M> = {
  readonly [K in keyof M]: { readonly type: K; readonly value: Present<ValueOf<M[K]>> };
}[keyof M];

type Present<T> = Exclude<T, undefined>;

/** The value of an absent bytes field. */
export const noBytes: Uint8Array = Buffer.alloc(0);

/** A bytes field. Decoded values are not copied: they are views of the encoded message. */
export function bytes(number: number): Field<Uint8Array> {
  return scalar(number, "bytes", noBytes);
}

/** A string field; malformed UTF-8 is rejected. */
export function string(number: number): Field<string> {
  return scalar(number, "string", "");
}

export function bool(number: number): Field<boolean> {
  return scalar(number, "bool", false);
}

export function int32(number: number): Field<number> {
  return scalar(number, "int32", 0);
}

export function uint32(number: number): Field<number> {
  return scalar(number, "uint32", 0);
}

/** An int64 as a number; received values beyond 2^53 - 1 are clamped. */
export function int64(number: number): Field<number> {
  return scalar(number, "int64", 0);
}

/** A uint64 as a number; received values beyond 2^53 - 1 are clamped. */
export function uint64(number: number): Field<number> {
  return scalar(number, "uint64", 0);
}

/** A uint64 or int64 that is an identifier: lower-case hex without leading zeros, "" for zero. */
export function id64(number: number): Field<string> {
  return scalar(number, "id64", "");
}

/**
 * An enum field, represented by its number. `T` may be a union of the known numbers. As in proto3, unknown numbers are
 * accepted too.
 */
export function enumeration<T extends number = number>(number: number): Field<T> {
  return scalar(number, "int32", 0 as T);
}

/** A nested message. */
export function nested<T>(number: number, codec: MessageCodec<T> | (() => MessageCodec<T>)): Field<T | undefined> {
  return { shape: "nested", number, scalar: "bytes", fallback: undefined, codec, members: undefined };
}

/** A repeated field: of scalars, packed as in proto3, or of nested messages. */
export function repeated<T>(field: Field<T>): Field<readonly Exclude<T, undefined>[]> {
  if (field.shape !== "scalar" && field.shape !== "nested") {
    throw new TypeError(`a ${field.shape} field cannot be repeated`);
  }
  const shape = field.shape === "scalar" ? "repeated" : "repeatedNested";
  return { ...field, shape, fallback: [] };
}

/** A oneof of scalars and nested messages. */
export function oneof<M extends Readonly<Record<string, Field<unknown>>>>(members: M): Field<OneOf<M> | undefined> {
  return { shape: "oneof", number: 0, scalar: "bytes", fallback: undefined, codec: undefined, members };
}

function scalar<T>(number: number, kind: ScalarKind, fallback: T): Field<T> {
  return { shape: "scalar", number, scalar: kind, fallback, codec: undefined, members: undefined };
}

/** The description of a message: its fields by name. */
export type Fields = Readonly<Record<string, Field<unknown>>>;

/** Encodes and decodes one type of message. */
export interface MessageCodec<T> {
  readonly name: string;
  readonly fields: Fields;
  /** Creates a message with default values except for `values`. */
  readonly create: (values?: Partial<T>) => T;
  /** Decodes `bytes[start, end)`; bytes fields are views of it. Throws {@link ProtobufError}. */
  readonly decode: (bytes: Uint8Array, start?: number, end?: number) => T;
  /**
   * Encodes `message` into the writer, which fills its buffer backwards. Reset the writer first. The result is in
   * `writer.buffer`, from `writer.start` to `writer.end`.
   */
  readonly encode: (message: T, writer: Writer) => void;
  /** Encodes into a new buffer. */
  readonly toBytes: (message: T) => Buffer;
}
