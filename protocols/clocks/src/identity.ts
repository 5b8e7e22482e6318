/**
 * Gives actors names that stay unique across restarts, copied disks and restored backups.
 *
 * A node's actor is the node's name plus an _incarnation_, which consists of an epoch and a random nonce. The
 * incarnation is persisted before the actor's first event (by the write-ahead rule K4, later effects wait for the
 * record). Each new incarnation adds an entry to every version vector, so a node starts one only if the old one may be
 * in use elsewhere or may have lost events:
 *
 * - There is no record. This is a first start or a lost disk, and the nonce keeps the two incarnations apart.
 * - The record names another _place_, so the disk is a copy. The place is a unique value that the driver supplies: an
 *   id of the data directory that is not copied with it, the machine's instance id, or a random number, which makes
 *   every start a new incarnation.
 * - A peer has events of this actor that this node lacks, because a backup was restored or a copy is running. In that
 *   case, call {@link Incarnations.renew}.
 *
 * A backup that is restored in its old place goes undetected if it creates events before it hears from a node that has
 * its later ones. So give a restored backup a new place.
 */

import { type Codec, invariant, text, uint, union } from "@quorate/kernel";

import { type Actor } from "./actor.ts";
import { type Disk } from "./hybrid.ts";

export interface IncarnationRecord {
  readonly type: "incarnation";
  /** Counts the incarnations that this node has had on this disk. */
  readonly epoch: number;
  /** A random number that tells apart incarnations with the same epoch, as after a lost disk. */
  readonly nonce: number;
  readonly place: string;
}

/** Separates the parts of an actor's name. Node names cannot contain it. */
const SEPARATOR = "~";

/**
 * Tracks the current incarnation of one node. It is mutable, plain data. A process keeps one instance and recovers it
 * from its records.
 */
export class Incarnations {
  readonly name: string;
  current: IncarnationRecord | undefined = undefined;

  /** @param name - The node's name, without `~`. */
  constructor(name: string) {
    invariant(name !== "" && !name.includes(SEPARATOR), "a node's name is not empty and without ~");
    this.name = name;
  }

  recover(record: IncarnationRecord): void {
    this.current = record;
  }

  /**
   * Returns the actor name to use after a start. `place` identifies the data directory or machine. If it is unchanged,
   * the node keeps its recovered name. Otherwise the disk is new or a copy, and the node gets a new name.
   * @param nonce - A random number from the caller, such as `ctx.choose(2 ** 32)`, large enough to make collisions
   * unlikely.
   */
  start(disk: Disk<IncarnationRecord>, place: string, nonce: number): Actor {
    if (this.current?.place === place) return this.actor;
    return this.begin(disk, place, nonce);
  }

  /** Starts a new incarnation. Call this when a copy of the node may be using the current one. */
  renew(disk: Disk<IncarnationRecord>, nonce: number): Actor {
    invariant(this.current !== undefined, "an incarnation is started before it is renewed");
    return this.begin(disk, this.current.place, nonce);
  }

  /**
   * The current actor's name: node name, epoch and nonce. It is kept short because it may occur in every version
   * vector.
   */
  get actor(): Actor {
    invariant(this.current !== undefined, "an incarnation is started before its first event");
    const { epoch, nonce } = this.current;
    return [this.name, epoch.toString(36), nonce.toString(36)].join(SEPARATOR);
  }

  private begin(disk: Disk<IncarnationRecord>, place: string, nonce: number): Actor {
    const epoch = (this.current?.epoch ?? 0) + 1;
    this.current = { type: "incarnation", epoch, nonce, place };
    disk.persist(this.current);
    return this.actor;
  }
}

/** Returns the node's name from an actor name that {@link Incarnations} created. */
export function nodeOf(actor: Actor): string {
  const end = actor.indexOf(SEPARATOR);
  return end < 0 ? actor : actor.slice(0, end);
}

export const incarnationCodec: Codec<IncarnationRecord> = union<IncarnationRecord>({
  incarnation: [1, { epoch: uint, nonce: uint, place: text }],
});
