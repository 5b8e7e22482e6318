/**
 * The large values of one state of a state machine, which keeps only references to them. They are in memory until the
 * replica attaches a disk. Rules replica-S20–replica-S23 of PROTOCOL.md.
 *
 * A released value is deleted when nothing can read it any more: no hold that began before its release, and no restart from
 * a checkpoint of before its release. So each hold and each checkpoint begins a generation, and values are deleted by the
 * generation in which they were released.
 */

import { invariant } from "@quorate/kernel";

import { LostValues } from "./lost-values.ts";
import { RefList } from "./ref-list.ts";
import {
  type ValueDisk,
  type ValueFile,
  ValueLost,
  type ValueRef,
  type ValueSizes,
} from "./value-disk.ts";

/** Smaller values cost less within the state than on the disk. */
export const LARGE_VALUE_BYTES = 256;

/** Keeps values readable that are released after its beginning. */
export interface Hold {
  /** May be called twice. */
  end(): void;
}

/**
 * Digests and results must not depend on references, which differ between replicas.
 *
 * @example
 * const values = new Values();
 * const ref = values.append(new Uint8Array(1000));
 * values.read(ref).length; // 1000
 * values.release(ref);
 */
export class Values {
  /** The references that were not released. */
  readonly live: RefList = new RefList();
  /** The highest reference so far. */
  lastRef: ValueRef = 0;
  /** Bytes of all calls of {@link append}. */
  appendedBytes = 0;
  /** The values that could not be read, until they are repaired or released. */
  readonly lost: LostValues = new LostValues();
  /** The error of the last call of {@link read} or {@link peek} that failed. The replica sees by it whether a command met damage. */
  lastFailure = "";
  /** Why the repair of single values cannot save this state; "" if it can. The replica then fetches a snapshot. */
  damage = "";
  file: ValueFile | undefined;
  private disk: ValueDisk | undefined;
  /** The values while there is no file. */
  private readonly memory: Map<ValueRef, Uint8Array> = new Map();
  private memoryBytes = 0;
  generation = 0;
  /** Values that are not deleted yet, by the generation of their release. */
  private readonly released: Map<number, ValueRef[]> = new Map();
  /** The generations that began with a hold that has not ended, oldest first. */
  private readonly holds: Set<number> = new Set();
  /** The generation that began with the last complete checkpoint. */
  checkpointed = 0;
  isDropped = false;

  // For state machines.

  /** Number of values that were not released. */
  get count(): number {
    return this.live.size;
  }

  /** Stores a copy of `bytes`. */
  append(bytes: Uint8Array): ValueRef {
    this.store(this.lastRef + 1, bytes);
    this.live.push(this.lastRef);
    this.appendedBytes += bytes.length;
    return this.lastRef;
  }

  /** Adds a value that cannot be computed here, because an input is lost. The replica fetches it from another member. */
  appendLost(): ValueRef {
    this.store(this.lastRef + 1, undefined);
    this.live.push(this.lastRef);
    return this.lastRef;
  }

  /**
   * The bytes of a value. They stay valid, and must not be changed.
   * @throws ValueLost, which a command must not catch. See `StateMachine.checkCommand`.
   */
  read(ref: ValueRef): Uint8Array {
    return this.load(ref, false);
  }

  /** As {@link read}, for one pass over many values: the bytes are not cached, and valid only until other code runs. */
  peek(ref: ValueRef): Uint8Array {
    return this.load(ref, true);
  }

  /** As {@link read}, but returns undefined for a lost value. A command may use it for work that its result does not depend on. */
  tryRead(ref: ValueRef): Uint8Array | undefined {
    const bytes = this.attempt(ref, false);
    return bytes instanceof ValueLost ? undefined : bytes;
  }

  /** Gives up a value, once. Allowed outside of commands, too. */
  release(ref: ValueRef): void {
    invariant(this.live.delete(ref), "a value is released once");
    this.lost.delete(ref);
    const released = this.released.get(this.generation);
    if (released === undefined) this.released.set(this.generation, [ref]);
    else released.push(ref);
    if (this.file === undefined) this.collect();
  }

  /** For a reader that takes several steps. It also outlasts the installation of another state. */
  hold(): Hold {
    const generation = ++this.generation;
    this.holds.add(generation);
    return {
      end: () => {
        if (this.holds.delete(generation)) this.collect();
      },
    };
  }

  /**
   * Loads values that are about to be read, without blocking the thread. Undefined if there is nothing to wait for, as
   * in the simulator. If a value is damaged, the promise also waits for the attempt to repair it. Never rejects.
   */
  prefetch(refs: readonly ValueRef[]): Promise<void> | undefined {
    return this.file?.prefetch(refs)?.then(() => this.awaitRepairs(refs));
  }

  private async awaitRepairs(refs: readonly ValueRef[]): Promise<void> {
    const damaged = refs.filter((ref) => !this.tryRead(ref) && this.lost.isAwaited(ref));
    const fetched = (ref: ValueRef): Promise<void> =>
      new Promise((resolve) => this.lost.errorOf(ref).whenFetched!(resolve));
    await Promise.all(damaged.map(fetched));
  }

  /** Differs between replicas. */
  sizes(): ValueSizes {
    return this.file?.sizes() ?? { memoryBytes: this.memoryBytes, diskBytes: 0, usedBytes: 0 };
  }

  // For the replica.

  /** Keeps all further values on this disk. Call it before the first one. */
  attach(disk: ValueDisk | undefined): void {
    invariant(this.lastRef === 0, "a disk is attached before the first value");
    this.disk = disk;
  }

  /** Continues with a file of an earlier run. */
  open(name: string): void {
    invariant(this.disk !== undefined, "a replica with values on a disk is given that disk");
    this.file ??= this.disk.open(name);
  }

  /**
   * Writes a value of a snapshot, under a reference above {@link lastRef}.
   * @param bytes - Undefined if the sender has lost the value.
   */
  store(ref: ValueRef, bytes: Uint8Array | undefined): void {
    if (this.lastRef === 0) this.file ??= this.disk?.create();
    this.lastRef = ref;
    if (bytes === undefined) return this.lost.add(ref, `value ${ref} is missing`);
    if (this.file !== undefined) return this.file.write(ref, bytes);
    this.memory.set(ref, new Uint8Array(bytes));
    this.memoryBytes += bytes.length;
  }

  /** Repairs a lost value with a copy of `bytes`. */
  replace(ref: ValueRef, bytes: Uint8Array): void {
    invariant(this.lost.all.has(ref), "only a lost value is replaced");
    this.lost.delete(ref);
    if (this.file !== undefined) return this.file.replace(ref, bytes);
    this.memory.set(ref, new Uint8Array(bytes));
    this.memoryBytes += bytes.length;
  }

  /**
   * Reads a value from the disk, past the cache, to find damage before a client does.
   * @returns Its length, or 0 if it is lost or was released.
   */
  verify(ref: ValueRef): number {
    return this.live.has(ref) ? (this.tryPeek(ref)?.length ?? 0) : 0;
  }

  /** As {@link peek}, but returns undefined for a lost value. */
  tryPeek(ref: ValueRef): Uint8Array | undefined {
    const bytes = this.attempt(ref, true);
    return bytes instanceof ValueLost ? undefined : bytes;
  }

  /** Marks values that came with a checkpoint or a snapshot, and that its state does not contain. */
  discard(refs: ValueRef[]): void {
    if (refs.length > 0) this.released.set(-1, refs);
    for (const ref of refs) this.lost.delete(ref);
    if (this.file === undefined) this.collect();
  }

  /** Whether all values are durable. If not, they will be soon. */
  sync(): boolean {
    return this.file?.sync(this.lastRef) ?? true;
  }

  /** Returns the generation that begins with a checkpoint, and the released values that the file may still contain. */
  beginCheckpoint(): { generation: number; garbage: (readonly ValueRef[])[] } {
    const garbage = [...(this.file?.undeleted ?? []), ...this.released.values()];
    return { generation: ++this.generation, garbage };
  }

  /** No restart will begin before the checkpoint of this generation. */
  onCheckpoint(generation: number): void {
    this.checkpointed = Math.max(this.checkpointed, generation);
    this.collect();
  }

  /** Removes the file after the last hold, since no restart will need this state. */
  drop(): void {
    this.isDropped = true;
    this.collect();
  }

  /** Deletes what is not needed any more. */
  collect(): void {
    const [held = Infinity] = this.holds;
    if (this.isDropped) return held === Infinity ? this.file?.remove() : undefined;
    const needed = this.file === undefined ? held : Math.min(held, this.checkpointed);
    for (const [generation, refs] of this.released) {
      if (generation >= needed) return;
      this.released.delete(generation);
      this.delete(refs);
    }
  }

  private load(ref: ValueRef, isPeek: boolean): Uint8Array {
    const bytes = this.attempt(ref, isPeek);
    if (!(bytes instanceof ValueLost)) return bytes;
    const error = this.lost.all.has(ref) ? this.lost.errorOf(ref) : bytes;
    this.lastFailure = error.message;
    throw error;
  }

  /** Returns the value, or the disk's error. A value that the state still contains is then entered in {@link lost}. */
  private attempt(ref: ValueRef, isPeek: boolean): Uint8Array | ValueLost {
    const { file } = this;
    if (file === undefined) return this.memory.get(ref) ?? new ValueLost(`value ${ref} is missing`);
    try {
      return (isPeek && file.peek?.(ref)) || file.read(ref);
    } catch (error) {
      if (!(error instanceof ValueLost)) throw error;
      if (this.live.has(ref)) this.lost.add(ref, error.message);
      return error;
    }
  }

  private delete(refs: readonly ValueRef[]): void {
    if (this.file !== undefined) return this.file.delete(refs);
    for (const ref of refs) {
      this.memoryBytes -= this.memory.get(ref)?.length ?? 0;
      this.memory.delete(ref);
    }
  }
}
