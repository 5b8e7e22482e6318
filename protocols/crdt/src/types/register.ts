/**
 * Registers (Shapiro et al. 2011, §3.2). A write replaces the values that its replica had merged. Concurrent writes are
 * all kept until the next write:
 *
 * - `lww` (last writer wins) shows the latest of them by their writers' clocks, and the greater actor wins a tie.
 *   Causality comes first, so a skewed clock cannot make a write beat one that was made after seeing it. The losing
 *   values are kept, so that a removal affects only what it has observed.
 * - `mv` (multi-value) shows all of them, latest first.
 */

import { type Codec, uint } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { compareTimestamps, type State, type Timestamp } from "../causal/state.ts";
import { type Leaf, type Store } from "../causal/stores.ts";
import { boolean, json, type Json, number, type Scalar, string } from "../values.ts";
import { frozen, Handle, leafType, type Type } from "./type.ts";

type RegisterKind = "lww" | "mv";

/** A value and the time of its write. */
interface Dated<T> extends Timestamp {
  readonly value: T;
}

/**
 * Encodes an item with a timestamp, but leaves out the timestamp's milliseconds. `codec.ts` writes those itself,
 * relative to the latest write time, and restores them after decoding.
 */
function datedCodec<T>(value: Codec<T>): Codec<unknown> {
  const codec: Codec<Dated<T>> = {
    write(writer, item) {
      uint.write(writer, item.count);
      value.write(writer, item.value);
    },
    read: (reader) => ({ ms: 0, count: uint.read(reader), value: value.read(reader) }),
  };
  return codec;
}

/** Returns the latest write in a leaf whose items have timestamps. */
export function lastOf(leaf: Leaf | undefined, state: State): Timestamp | undefined {
  if (leaf === undefined || leaf.dots.length === 0) return undefined;
  const { dots } = leaf;
  const items = leaf.items as readonly Timestamp[];
  let last = 0;
  for (let at = 1; at < dots.length; at++) {
    if (compareTimestamps(state, items[at]!, dots[at]!, items[last]!, dots[last]!) > 0) last = at;
  }
  return items[last];
}

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- what is written and what is read differ
export class RegisterHandle<T, Value> extends Handle<Value> {
  private readonly scalar: Scalar<T>;
  private readonly kind: RegisterKind;

  constructor(type: Type<Value, unknown>, cursor: Cursor, scalar: Scalar<T>, kind: RegisterKind) {
    super(type, cursor);
    this.scalar = scalar;
    this.kind = kind;
  }

  /**
   * Replaces the values that this replica has seen.
   * @throws TypeError if this is an `lww`, and `mutate` has not been given the time.
   */
  set(value: T): void {
    const normal = this.scalar.normal(value);
    if (this.kind === "lww") this.cursor.state.requireTime("a write to an lww");
    this.cursor.replace({ ...this.cursor.state.wallTime(), value: normal });
  }

  /** Removes the values that this replica has seen. Concurrent writes survive. */
  clear(): void {
    this.cursor.clear();
  }
}

type RegisterType<T, Value> = Type<Value, RegisterHandle<T, Value>>;
type LastWriterType<T> = RegisterType<T, T | undefined>;
type MultiValueType<T> = RegisterType<T, readonly T[]>;

function register<T, Value>(
  kind: RegisterKind,
  scalar: Scalar<T>,
  read: (store: Store | undefined, state: State) => Value,
): RegisterType<T, Value> {
  return leafType({
    name: `${kind}(${scalar.name})`,
    dated: true,
    item: datedCodec(scalar.codec),
    read,
    open: (type, cursor) => new RegisterHandle(type, cursor, scalar, kind),
  });
}

function lastWriter<T>(scalar: Scalar<T>): LastWriterType<T> {
  return register(
    "lww",
    scalar,
    (store, state) => (lastOf(store as Leaf | undefined, state) as Dated<T> | undefined)?.value,
  );
}

function multiValue<T>(scalar: Scalar<T>): MultiValueType<T> {
  return register<T, readonly T[]>("mv", scalar, (store, state) => {
    const { dots, items } = (store as Leaf | undefined) ?? { dots: [], items: [] };
    const places = dots.map((_, at) => at);
    const item = (at: number): Dated<T> => items[at] as Dated<T>;
    places.sort((a, b) => compareTimestamps(state, item(b), dots[b]!, item(a), dots[a]!));
    return places.map((at) => item(at).value);
  });
}

interface Registers<S, N, B, J> {
  readonly string: S;
  readonly number: N;
  readonly boolean: B;
  readonly json: J;
}

/** Last writer wins. Value: the value, or `undefined` if there is none. */
export const lww: Registers<
  LastWriterType<string>,
  LastWriterType<number>,
  LastWriterType<boolean>,
  LastWriterType<Json>
> = frozen({
  string: lastWriter(string),
  number: lastWriter(number),
  boolean: lastWriter(boolean),
  json: lastWriter(json),
});

/** Multi-value register: has all concurrent writes. Value: an array, last first. */
export const mv: Registers<
  MultiValueType<string>,
  MultiValueType<number>,
  MultiValueType<boolean>,
  MultiValueType<Json>
> = frozen({
  string: multiValue(string),
  number: multiValue(number),
  boolean: multiValue(boolean),
  json: multiValue(json),
});
