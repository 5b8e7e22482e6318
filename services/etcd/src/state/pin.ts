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

  /**
   * @param compactRevision - The revision from which history must stay readable. It is the keyspace's compacted
   *   revision, unless it is copied from another pin that is still held.
   */
  constructor(keyspace: Keyspace, compactRevision: number = keyspace.compactRevision) {
    this.keyspace = keyspace;
    this.compactRevision = compactRevision;
    keyspace.readers.add(this);
  }

  /**
   * Whether this pin keeps history from being removed. That is the case once a compaction has happened after the pin
   * was taken.
   */
  get blocksSweep(): boolean {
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
