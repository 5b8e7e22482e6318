/**
 * Dotted version vector sets, or DVVSets (Almeida et al., _Scalable and accurate causality tracking for eventually
 * consistent stores_, 2014, §5). A set holds all siblings of a key, which are its concurrently written values, under
 * one clock.
 *
 * An entry (actor, counter, values) says that the actor's writes 1 … counter are known. Its values are listed newest
 * first, so value i comes from write counter - i, and all older writes have been overwritten. A set therefore needs
 * only one entry per server, plus the siblings.
 *
 * Sets are immutable. Each entry also records the logical time of its last change, so that pruning can drop the entries
 * that have been idle for longest.
 */

import { type Codec, list, MalformedInput, struct, uint } from "@quorate/kernel";

import { type Actor, actorCodec, checkedActor, compareActors, counterCodec } from "./actor.ts";
import { countable } from "./errors.ts";
import { VersionVector } from "./version-vector.ts";

export interface DottedEntry<T> {
  readonly actor: Actor;
  readonly counter: number;
  /** The actor's surviving values, newest first. Value `i` comes from the actor's write `counter - i`. */
  readonly values: readonly T[];
  /** When this entry last changed, in the logical time of its set. Pruning drops the oldest entries first. */
  readonly changed: number;
}

/**
 * The concurrent versions of one value, as servers store them. Immutable.
 *
 * @example
 * const empty = new DottedSet();
 * const cart = empty.write(empty.context, "s1", "milk").write(empty.context, "s1", "bread");
 * cart.values; // ["bread", "milk"]
 * cart.write(cart.context, "s1", "both").values; // ["both"]
 */
export class DottedSet<T> {
  /** One entry per actor, sorted by actor. */
  readonly entries: readonly DottedEntry<T>[];

  /**
   * Creates a set from its entries.
   * @param entries - Sorted by actor. No entry may have more values than its counter.
   */
  constructor(entries: readonly DottedEntry<T>[] = []) {
    this.entries = entries;
  }

  /** The siblings: values that no known write has overwritten. */
  get values(): readonly T[] {
    return this.entries.flatMap(({ values }) => values);
  }

  /**
   * The causal context of a read. The client must send it back with its next write, to say which siblings it has seen.
   */
  get context(): VersionVector {
    return VersionVector.ofSorted(
      this.entries.map(({ actor }) => actor),
      this.entries.map(({ counter }) => counter),
    );
  }

  /**
   * Returns the set after a client's write of `value`.
   * @param context - The context that the writer has read: its siblings are overwritten, later ones are kept.
   * @param actor - The server that accepts the write. Its copy of the set must contain all its own writes; after the
   * loss of its disk, it needs a new name.
   * @throws ClockError `overflow`
   */
  write(context: VersionVector, actor: Actor, value: T): DottedSet<T> {
    checkedActor(actor);
    const changed = this.time + 1;
    const counter = countable(this.counter(context, actor) + 1);
    return new DottedSet(
      this.zip(
        context,
        (name, mine, read) => {
          const entry = overwrite(name, mine, read, changed);
          if (name !== actor) return entry;
          return { actor, counter, values: [value, ...entry.values], changed };
        },
        actor,
      ),
    );
  }

  /**
   * Returns the set without the siblings that `context` covers. The counters are kept, so that a later merge does not
   * bring those siblings back.
   */
  discard(context: VersionVector): DottedSet<T> {
    const changed = this.time + 1;
    return new DottedSet(this.zip(context, (name, mine, read) => overwrite(name, mine, read, changed)));
  }

  /** Merges two sets. The result keeps every value that neither side has overwritten. */
  sync(other: DottedSet<T>): DottedSet<T> {
    const theirs = new Map(other.entries.map((entry) => [entry.actor, entry]));
    const merged = this.entries.map((mine) => {
      const their = theirs.get(mine.actor);
      theirs.delete(mine.actor);
      return their === undefined ? mine : syncEntries(mine, their);
    });
    merged.push(...theirs.values());
    return new DottedSet(merged.toSorted((a, b) => compareActors(a.actor, b.actor)));
  }

  /**
   * Returns the causal context for a client's next write, so that the client need not read again. The client has read
   * `context`, and has then written through the server `actor`.
   *
   * Normally the result also covers the client's own write. But if `actor` accepted another write in between, `context`
   * is returned unchanged. A version vector that covered the client's write would cover the other one too, and the
   * client would then overwrite a value that it has never seen.
   */
  acknowledge(context: VersionVector, actor: Actor): VersionVector {
    const { counter } = this.entries.find((entry) => entry.actor === actor) ?? { counter: 0 };
    return counter === context.get(actor) + 1 ? context.with(actor, counter) : context;
  }

  /**
   * Replaces the siblings by one value. This is a write whose context covers all of them.
   * @param choose - Must be the same on every replica and independent of the order of the siblings.
   */
  reconcile(actor: Actor, choose: (siblings: readonly T[]) => T): DottedSet<T> {
    const { values } = this;
    return values.length < 2 ? this : this.write(this.context, actor, choose(values));
  }

  /**
   * Returns the greatest sibling, so that all replicas read the same value without having to write. The other siblings
   * are kept until a write overwrites them.
   * @param compare - A total order of values, the same on every replica.
   */
  greatest(compare: (a: T, b: T) => number): T | undefined {
    return this.values.toSorted(compare).at(-1);
  }

  /**
   * Shrinks the set towards `limit` entries by removing entries without values, starting with those that have been idle
   * for longest. Idleness is measured in logical time, because a wrong wall clock could remove entries that are in use.
   *
   * Pruning has a risk (clocks-C8): old siblings can look new if a write's context names a removed actor, or if another
   * replica still has the entry.
   */
  prune(limit: number): DottedSet<T> {
    const spare = this.entries.length - limit;
    if (spare <= 0) return this;
    const dropped = new Set(
      this.entries
        .filter(({ values }) => values.length === 0)
        .toSorted((a, b) => a.changed - b.changed || compareActors(a.actor, b.actor))
        .slice(0, spare),
    );
    return new DottedSet(this.entries.filter((entry) => !dropped.has(entry)));
  }

  private get time(): number {
    return this.entries.reduce((time, { changed }) => Math.max(time, changed), 0);
  }

  private counter(context: VersionVector, actor: Actor): number {
    const mine = this.entries.find((entry) => entry.actor === actor)?.counter ?? 0;
    return Math.max(mine, context.get(actor));
  }

  /**
   * Builds a list of entries, sorted by actor. Calls `make` once for each actor that occurs in this set, in `context`
   * or in `also`.
   */
  private zip(
    context: VersionVector,
    make: (actor: Actor, mine: DottedEntry<T> | undefined, read: number) => DottedEntry<T>,
    ...also: readonly Actor[]
  ): readonly DottedEntry<T>[] {
    const mine = new Map(this.entries.map((entry) => [entry.actor, entry]));
    const actors = new Set([...mine.keys(), ...context.actors, ...also]);
    return [...actors].toSorted(compareActors).map((actor) => make(actor, mine.get(actor), context.get(actor)));
  }
}

/**
 * Returns the entry without the values that a new write overwrites. The writer had seen the actor's first `read`
 * writes, so their values are dropped.
 */
function overwrite<T>(actor: Actor, entry: DottedEntry<T> | undefined, read: number, changed: number): DottedEntry<T> {
  if (entry === undefined) return { actor, counter: read, values: [], changed };
  const values = entry.values.slice(0, Math.max(0, entry.counter - read));
  if (values.length === entry.values.length && read <= entry.counter) return entry;
  return { actor, counter: Math.max(entry.counter, read), values, changed };
}

function syncEntries<T>(left: DottedEntry<T>, right: DottedEntry<T>): DottedEntry<T> {
  const [newer, older] = left.counter >= right.counter ? [left, right] : [right, left];
  // The entry with the lower counter shows that the actor's first `overwritten` writes are obsolete. Drop the values of
  // those writes from the entry with the higher counter.
  const overwritten = older.counter - older.values.length;
  const values = newer.values.slice(0, Math.max(0, newer.counter - overwritten));
  return { ...newer, values, changed: Math.max(left.changed, right.changed) };
}

export function dottedSetCodec<T>(value: Codec<T>): Codec<DottedSet<T>> {
  const entries = list(
    struct<DottedEntry<T>>({ actor: actorCodec, counter: counterCodec, values: list(value), changed: uint }),
  );
  return {
    write: (writer, set) => entries.write(writer, set.entries),
    read(reader) {
      const read = entries.read(reader);
      for (const [i, { actor, counter, values }] of read.entries()) {
        if (i > 0 && actor <= read[i - 1]!.actor) throw new MalformedInput("actors out of order");
        if (values.length > counter) throw new MalformedInput("more values than writes");
      }
      return new DottedSet(read);
    },
  };
}
