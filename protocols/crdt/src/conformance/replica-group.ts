/** The test bed of the conformance suite: three replicas, and all deltas that they have sent. */

import { type VersionVector } from "@quorate/clocks";
import { Random } from "@quorate/kernel";

import { type Crdt } from "../crdt.ts";
import { type Subject } from "./subject.ts";

const NAMES = ["a", "b", "c"] as const;

export class ReplicaGroup<Value, Handle, Edit> {
  readonly subject: Subject<Value, Handle, Edit>;
  readonly random: Random;
  readonly replicas: Crdt<Value, Handle>[];
  /**
   * All deltas in the order of their creation. `after[i]` is the version that the author of `sent[i]` had before making
   * that delta.
   */
  readonly sent: Uint8Array[] = [];
  private readonly after: VersionVector[] = [];
  /** For each actor, how many of its own dots have gone into deltas so far. */
  private readonly told: Map<string, number> = new Map();

  constructor(subject: Subject<Value, Handle, Edit>, seed: number) {
    this.subject = subject;
    this.random = new Random(seed);
    this.replicas = NAMES.map((name) => subject.open(name));
  }

  one(): Crdt<Value, Handle> {
    return this.replicas[this.random.below(this.replicas.length)]!;
  }

  /**
   * Makes `count` random edits at a replica, and returns the delta if anything changed. The wall clock is random, so
   * replicas often disagree about the time.
   */
  edit(replica: Crdt<Value, Handle> = this.one(), count: number = 1): Uint8Array | undefined {
    for (let i = 0; i < count; i++) {
      const edit = this.subject.draw(this.random);
      replica.mutate((handle) => this.subject.apply(handle, edit, replica.actor), this.random.below(50));
    }
    const delta = replica.delta();
    if (delta === undefined) return undefined;
    const { actor, version } = replica;
    this.sent.push(delta);
    this.after.push(version.with(actor, this.told.get(actor) ?? 0));
    this.told.set(actor, version.get(actor));
    return delta;
  }

  /**
   * Edits a replica until something changes. Gives up after 20 edits, because some types can reach a state that no edit
   * changes.
   */
  change(replica: Crdt<Value, Handle> = this.one()): Uint8Array | undefined {
    for (let i = 0; i < 20; i++) {
      const delta = this.edit(replica);
      if (delta !== undefined) return delta;
    }
    return undefined;
  }

  /**
   * Edits random replicas and delivers some deltas and states: late, twice, or never.
   *
   * @param causally - Deliver deltas only to replicas that have everything that the author had.
   */
  run(steps: number, causally: boolean = false): void {
    for (let i = 0; i < steps; i++) {
      const replica = this.one();
      switch (this.random.below(5)) {
        case 0:
        case 1:
          this.edit(replica, 1 + this.random.below(3));
          break;
        case 2:
        case 3:
          if (this.sent.length > 0) this.deliver(this.random.below(this.sent.length), replica, causally);
          break;
        default:
          if (this.random.chance(1, 3)) replica.merge(this.one().encode());
      }
    }
  }

  /** Collects garbage and discards the resulting delta, so the other replicas learn of it only from a full state. */
  collect(replica: Crdt<Value, Handle>, frontier: VersionVector): void {
    replica.stable(frontier);
    replica.delta();
    this.told.set(replica.actor, replica.version.get(replica.actor));
  }

  private deliver(at: number, to: Crdt<Value, Handle>, causally: boolean): void {
    if (causally && !to.version.includes(this.after[at]!)) return;
    to.merge(this.sent[at]!);
  }

  /** Merges every replica's full state into every other replica, so that all converge. */
  settle(): void {
    for (let round = 0; round < 2; round++) {
      for (const replica of this.replicas) {
        for (const other of this.replicas) if (other !== replica) replica.merge(other.encode());
      }
    }
  }

  /** A copy of a replica for reading, with an actor that no replica has. */
  copy(replica: Crdt<Value, Handle>): Crdt<Value, Handle> {
    return this.subject.decode(replica.encode(), "observer");
  }
}
