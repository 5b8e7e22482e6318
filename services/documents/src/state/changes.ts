/**
 * The changes that the application's `change` hook has not confirmed yet. There is one entry per document, however
 * often it was edited. An entry stays until its confirmation is in the log, so a new leader continues where the last
 * one stopped.
 */

/** One document's unconfirmed changes. An entry is never modified, so that snapshots can share it. */
export interface PendingChange {
  readonly name: string;
  /** The version number of the document's last change. */
  readonly version: number;
  /** The users whose edits are unconfirmed, each with the version number of their last edit. */
  readonly users: readonly { readonly user: string; readonly version: number }[];
}

/** Confirms that the application has received a document's changes up to this version. */
export type Receipt = Omit<PendingChange, "users">;

/** Approximate memory of an entry, and of each user in it. */
const ENTRY_BYTES = 100;

export class Changes {
  /** The unconfirmed changes, by document name. */
  readonly pending: Map<string, PendingChange> = new Map();
  /** The version number of the last change to any document. */
  version = 0;
  /** Estimated memory of all entries, in bytes. */
  bytes = 0;

  /**
   * Records a change to a document under a new version number.
   * @param user - The author, or "" if there is none.
   */
  add(name: string, user: string, timeMs: number): void {
    // Base the version number on the time in microseconds. The application's `change` hook then sees the numbers grow
    // even if the cluster is restored from a backup or set up anew.
    const version = (this.version = Math.max(this.version + 1, timeMs * 1000));
    const users = this.pending.get(name)?.users.filter((each) => each.user !== user) ?? [];
    if (user !== "") users.push({ user, version });
    this.set({ name, version, users });
  }

  confirm({ name, version }: Receipt): void {
    const change = this.pending.get(name);
    if (change === undefined) return;
    if (change.version > version) {
      return this.set({ ...change, users: change.users.filter((each) => each.version > version) });
    }
    this.bytes -= bytesOf(change);
    this.pending.delete(name);
  }

  set(change: PendingChange): void {
    this.bytes += bytesOf(change) - bytesOf(this.pending.get(change.name));
    this.pending.set(change.name, change);
  }
}

function bytesOf(change: PendingChange | undefined): number {
  return change === undefined ? 0 : ENTRY_BYTES * (1 + change.users.length);
}
