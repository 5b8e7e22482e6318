/** Keeps history readable for a reader that takes many steps, such as a large response, although it is compacted meanwhile. */

import type { Keyspace } from "./keyspace.ts";

export class Pin {
  readonly keyspace: Keyspace;
  /** The history from this revision on stays. */
  readonly compactRevision: number;
  /** A snapshot has replaced the state. Nothing of it may be read any more. */
  isLost = false;

  /** @param compactRevision - That of the keyspace, or of a pin that is not released. */
  constructor(keyspace: Keyspace, compactRevision: number = keyspace.compactRevision) {
    this.keyspace = keyspace;
    this.compactRevision = compactRevision;
    keyspace.readers.add(this);
  }

  /** Whether it prevents the removal of compacted history. */
  get isInTheWay(): boolean {
    return this.compactRevision < this.keyspace.compactRevision;
  }

  /** Another pin of the same history. */
  copy(): Pin {
    return new Pin(this.keyspace, this.compactRevision);
  }

  release(): void {
    this.keyspace.readers.delete(this);
  }
}
