/**
 * The interface of all replicated data types. PROTOCOL.md has the numbered guarantees; `@quorate/crdt/conformance`
 * tests them.
 */

import { type Actor, type VersionVector } from "@quorate/clocks";

/**
 * One replica of a value of type `Value`, edited through a `Handle`.
 *
 * States and deltas are byte arrays. They can be sent, stored, repeated and reordered, and are never modified.
 */
export interface Crdt<Value, Handle> {
  /** The actor under which this replica makes its edits. No other replica, present or past, may have the same actor. */
  readonly actor: Actor;

  /** The current value as plain data. Each access returns a new copy. */
  readonly value: Value;

  /**
   * The changes that this replica has merged without gaps. Replicas that have merged the same changes have the same
   * value.
   */
  readonly version: VersionVector;

  /**
   * Edits the value. All calls on the handle together form one change.
   * @param wallMs - The time of the edit, normally `Date.now()`. It decides between concurrent writes to an `lww` or a
   *   `jsonDocument`, moves in a `list` or a `tree`, and removals from a `tree`. Those edits throw a TypeError without
   *   it. Whatever its time, a write overrides all that its replica has seen.
   */
  mutate(edit: (handle: Handle) => void, wallMs?: number): void;

  /**
   * Returns the local changes since the last call as a delta to send to the other replicas, or `undefined` if there are
   * none.
   */
  delta(): Uint8Array | undefined;

  /**
   * Merges a delta or a full state, from any replica, in any order, any number of times.
   *
   * @param wallMs - The wall clock. If given, times too far ahead of it are rejected.
   * @returns whether anything was new.
   * @throws CrdtError for bytes that cannot be merged; the value is unchanged.
   */
  merge(bytes: Uint8Array, wallMs?: number): boolean;

  /** The full state. Replicas that have merged the same changes return equal bytes. */
  encode(): Uint8Array;

  /**
   * Collects garbage by removing metadata that only replicas behind `frontier` would need. The value stays the same.
   *
   * It is enough to call this at one replica, because the next delta removes the metadata at the others too. A replica
   * rejects that delta with `gap` while it lacks changes that this replica had.
   * @param frontier - A version that every replica which will ever send again has merged. This replica must have merged
   * everything that those replicas had at that time.
   * @returns the number of removed entries.
   */
  stable(frontier: VersionVector): number;
}
