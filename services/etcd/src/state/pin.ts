/**
 * A pin keeps history readable for a reader that takes many steps, such as a large response, even if that history is
 * compacted meanwhile. The sweeper waits until the pin is released.
 */

import type { Keyspace } from "./keyspace.ts";

export class Pin {
  readonly keyspace: Keyspace;
  /** The compacted revision when the pin was taken. The history from this revision on stays readable. */
  readonly compactRevision: number;
  /** Set when a snapshot has replaced the store's state. The pinned keyspace must not be read any more. */
  isLost = false;

  /** @param compactRevision - The keyspace's compacted revision, or that of another pin that has not been released. */
  constructor(keyspace: Keyspace, compactRevision: number = keyspace.compactRevision) {
    this.keyspace = keyspace;
    this.compactRevision = compactRevision;
    keyspace.readers.add(this);
  }

  /** Whether this pin blocks the sweeper, which it does once there has been a later compaction. */
  get isInTheWay(): boolean {
    return this.compactRevision < this.keyspace.compactRevision;
  }

  /** Creates another pin of the same history, which must be released separately. */
  copy(): Pin {
    return new Pin(this.keyspace, this.compactRevision);
  }

  release(): void {
    this.keyspace.readers.delete(this);
  }
}
