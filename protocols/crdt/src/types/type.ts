/**
 * A data type: the structure of its dot stores, and how they are read and edited. Schemas are composed of types.
 * Types are frozen, have no state, and are shared by all replicas.
 */

import { type Codec, invariant } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { type PackedDot } from "../causal/dots.ts";
import { type State } from "../causal/state.ts";
import { isEmpty, type JoinItems, type Key, Leaf, Node, type Shape, type Store } from "../causal/stores.ts";

/** What a type needs for garbage collection. */
export interface Stability {
  /**
   * Whether a dot is causally stable: every replica has merged it, and all changes concurrent with it have arrived
   * here.
   */
  isStable(dot: PackedDot): boolean;
  /** Whether every change that this replica has merged is causally stable. */
  readonly quiet: boolean;
}

/** A type with a value of type `Value`, edited through `Handle`. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- what ValueOf and HandleOf infer
export abstract class Type<Value, Handle> implements Shape {
  /** Describes the type, as in `list(counter)`. */
  abstract readonly name: string;
  abstract readonly leaf: boolean;
  readonly joinItems: JoinItems | undefined = undefined;
  /** For a type with `joinItems`: whether an item may differ from the one that its dot was first sent with. */
  readonly isAmended: ((item: unknown) => boolean) | undefined = undefined;
  /**
   * Whether a value of this type may be placed where it can be removed while others edit it, as in a list or a `mapOf`.
   */
  readonly removable: boolean = true;

  /** The type under a key that {@link isKey} accepts. */
  abstract child(key: Key): AnyType;
  /** Whether a decoded key is valid in this node. */
  abstract isKey(key: Key): boolean;
  /** Whether this leaf's items carry the timestamp of their write. */
  readonly dated: boolean = false;
  /**
   * Whether this leaf's items have a `place`, or this node's children a `position`. `codec.ts` writes those itself,
   * because all positions in a message share their steps.
   */
  readonly positioned: boolean = false;
  /** How items of this leaf are encoded; `undefined` for dots without items. */
  readonly item: Codec<unknown> | undefined = undefined;

  abstract read(store: Store | undefined, state: State): Value;
  abstract handle(cursor: Cursor): Handle;

  /**
   * Whether a value with this store counts as existing in the list or map that contains it. Garbage does not count,
   * because collecting it would then change the container's value.
   */
  isPresent(store: Store | undefined, state: State): boolean {
    if (store === undefined || this.leaf || !this.collects) return hasDots(store);
    for (const [key, child] of (store as Node).children) {
      // A key that this type does not know is a field of another release's schema.
      if (this.isKey(key) ? this.child(key).isPresent(child, state) : hasDots(child)) return true;
    }
    return false;
  }

  /** Makes an element exist without content. */
  create(_cursor: Cursor): void {
    // Nothing to do by default, because most types exist only while they have content.
  }

  /** Whether the type ever has garbage to collect. */
  readonly collects: boolean = false;

  /**
   * Collects garbage: removes metadata that is no longer needed now that all replicas have merged certain changes. The
   * removal is replicated like any edit, but does not change the value.
   * @returns the number of removed entries.
   */
  collect(cursor: Cursor, stability: Stability): number {
    let dropped = 0;
    const store = cursor.peek();
    if (!this.collects || store === undefined || store instanceof Leaf) return 0;
    for (const key of Array.from(store.children.keys())) {
      if (this.child(key).collects) dropped += this.child(key).collect(cursor.child(key), stability);
    }
    return dropped;
  }
}

export type AnyType = Type<unknown, unknown>;

export type ValueOf<T extends AnyType> = T extends Type<infer Value, unknown> ? Value : never;
export type HandleOf<T extends AnyType> = T extends Type<unknown, infer Handle> ? Handle : never;

/**
 * The options from which `leafType` builds a type that is stored in a single leaf. See {@link Type} for the members and
 * their defaults.
 */
export interface LeafParts<Value, Handle> extends Partial<
  Pick<
    AnyType,
    "item" | "dated" | "positioned" | "joinItems" | "isAmended" | "removable" | "isPresent" | "collects" | "collect"
  >
> {
  readonly name: string;
  readonly read: (store: Store | undefined, state: State) => Value;
  readonly open: (type: Type<Value, unknown>, cursor: Cursor) => Handle;
}

class LeafType<Value, Handle> extends Type<Value, Handle> {
  readonly leaf = true;
  readonly name: string;
  readonly read: LeafParts<Value, Handle>["read"];
  readonly handle: (cursor: Cursor) => Handle;

  constructor({ name, read, open, ...others }: LeafParts<Value, Handle>) {
    super();
    this.name = name;
    this.read = read;
    this.handle = (cursor) => open(this, cursor);
    Object.assign(this, others);
  }

  child(_key: Key): AnyType {
    invariant(false, "a leaf has no keys");
  }

  isKey(_key: Key): boolean {
    return false;
  }
}

/** Creates a type that is stored in a single leaf. */
export function leafType<Value, Handle>(parts: LeafParts<Value, Handle>): Type<Value, Handle> {
  return frozen(new LeafType(parts));
}

/** A stand-in for `read` and `open` in a type's internal leaves, which users neither read nor edit. */
export function hidden(): undefined {
  return undefined;
}

export function hasDots(store: Store | undefined): boolean {
  return store !== undefined && !isEmpty(store);
}

/** A leaf of dots without items, which marks that something exists. Its value is true while it has a dot. */
export const presence: AnyType = leafType({ name: "presence", read: hasDots, open: hidden });

/** The common part of all handles. */
export abstract class Handle<Value> {
  protected readonly cursor: Cursor;
  private readonly type: Type<Value, unknown>;

  constructor(type: Type<Value, unknown>, cursor: Cursor) {
    this.type = type;
    this.cursor = cursor;
  }

  /** The current value, as plain data. */
  get value(): Value {
    return this.type.read(this.cursor.peek(), this.cursor.state);
  }
}

/** Freezes a type, so that copies of a replica share it (K2). */
export function frozen<T extends object>(type: T): T {
  Object.freeze(type);
  return type;
}

/** An empty store of a type. */
export function emptyStore(type: AnyType): Store {
  return type.leaf ? new Leaf() : new Node();
}
