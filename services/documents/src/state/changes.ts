/**
 * The changes that the application has not confirmed yet: one entry for each document, however often it was edited. An
 * entry stays until a delivery with its version is confirmed through the log, so a new leader continues where the last one
 * has stopped.
 */

/** Entries are never modified, so that snapshots can share them. */
export interface PendingChange {
  readonly name: string;
  /** Of the last change. */
  readonly version: number;
  /** Each with the version of the user's last edit. */
  readonly users: readonly { readonly user: string; readonly version: number }[];
}

/** The application has the changes of a document up to this version. */
export type Receipt = Omit<PendingChange, "users">;

/** Approximate memory of an entry, and of each user in it. */
const ENTRY_BYTES = 100;

export class Changes {
  /** By the name of the document. */
  readonly pending: Map<string, PendingChange> = new Map();
  /** Of the last change of any document. */
  version = 0;
  /** Estimated memory. */
  bytes = 0;

  /** @param user - Empty if there is none. */
  add(name: string, user: string, timeMs: number): void {
    // Microseconds, so that versions still grow for a receiver when a cluster is restored from a backup, or begins anew.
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
