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
  readonly users: readonly PendingUser[];
}

export interface PendingUser {
  /** The user's name, or "" for an `awaited` command, such as an operator's. */
  readonly user: string;
  readonly version: number;
  /** The user's context as JSON, for the `change` hook. It leaves the state once the user's edits are confirmed. */
  readonly context?: string | undefined;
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
  add(name: string, user: string, timeMs: number, context?: string): void {
    // Base the version number on the time in microseconds. The application's `change` hook then sees the numbers grow
    // even if the cluster is restored from a backup or set up anew.
    const version = (this.version = Math.max(this.version + 1, timeMs * 1000));
    const users = this.pending.get(name)?.users ?? [];
    this.set({ name, version, users: user === "" ? users : withLast(users, { user, version, context }) });
  }

  /** Notes that an operator waits until a document's changes so far are confirmed. */
  markAwaited(name: string, context: string | undefined): void {
    const change = this.pending.get(name);
    if (change === undefined) return;
    const operator = { user: "", version: change.version, context: context ?? this.awaited(name)?.context };
    this.set({ ...change, users: withLast(change.users, operator) });
  }

  /** Returns the last unconfirmed change of a document that an operator has waited for. */
  awaited(name: string): PendingUser | undefined {
    return this.pending.get(name)?.users.find(({ user }) => user === "");
  }

  /** Returns the names of the users whose edits of a document are unconfirmed. */
  usersOf(name: string): readonly string[] {
    return this.pending.get(name)?.users.flatMap(({ user }) => (user === "" ? [] : [user])) ?? [];
  }

  /**
   * Returns the context that the `change` hook gets for a document: that of the last editor or operator who has one.
   */
  contextOf(name: string): string | undefined {
    return this.pending.get(name)?.users.findLast(({ context }) => context !== undefined)?.context;
  }

  /** Whether a user's unconfirmed edits of a document carry another context than this one. */
  isOutdated(name: string, user: string, context: string): boolean {
    const users = this.pending.get(name)?.users ?? [];
    return users.some((each) => each.user === user && each.context !== context);
  }

  /** Replaces the context of a user's unconfirmed edits, because the token in the old one may have expired. */
  renewContext(name: string, user: string, context: string): void {
    const change = this.pending.get(name);
    if (change === undefined) return;
    const users = change.users.map((each) => (each.user === user ? { ...each, context } : each));
    this.set({ ...change, users });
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

function withLast(users: readonly PendingUser[], last: PendingUser): readonly PendingUser[] {
  return [...users.filter(({ user }) => user !== last.user), last];
}

function bytesOf(change: PendingChange | undefined): number {
  if (change === undefined) return 0;
  return change.users.reduce((sum, { context = "" }) => sum + ENTRY_BYTES + context.length, ENTRY_BYTES);
}
