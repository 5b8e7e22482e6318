/**
 * Vector clocks (Fidge 1988, Mattern 1989): a version vector that counts the events of processes, receipts
 * included. Stamps are ordered exactly as happened-before orders events.
 *
 * A vector has an entry for every process that ever took part. To compare versions of an object, use a version
 * vector, which counts only updates.
 */

import { type Actor } from "./actor.ts";
import { VersionVector } from "./version-vector.ts";

/**
 * The clock of one process. Mutable, plain data; its stamps are immutable.
 *
 * @example
 * const [ada, bob] = [new VectorClock("ada"), new VectorClock("bob")];
 * const sent = ada.tick();
 * sent.compare(bob.tick()); // "concurrent"
 * sent.compare(bob.receive(sent)); // "before"
 */
export class VectorClock {
  readonly actor: Actor;
  /** The stamp of the last event. */
  stamp: VersionVector;

  constructor(actor: Actor, stamp: VersionVector = VersionVector.empty) {
    this.actor = actor;
    this.stamp = stamp;
  }

  /** A local event, or the sending of a message that carries the stamp. */
  tick(): VersionVector {
    return (this.stamp = this.stamp.increment(this.actor));
  }

  /** The receipt of a message: a new event. */
  receive(stamp: VersionVector): VersionVector {
    return (this.stamp = this.stamp.merge(stamp).increment(this.actor));
  }
}
