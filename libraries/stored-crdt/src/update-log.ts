/** The storage under a `StoredReplica`. Browsers use `indexed-db-log.ts`, and the simulation keeps one in memory. */

/** The part of the log that a tab has not read before. */
export interface Unread {
  readonly updates: readonly Uint8Array[];
  /** The key of the log's last update, including those that were just appended. */
  readonly lastKey: number;
}

/** One tab's access to the log of updates that all tabs share. Keys ascend from 1, and each call is one transaction. */
export interface UpdateLog {
  /** An actor that no other tab uses until this one closes. The log has every edit that the actor has ever sent. */
  readonly actor: string;
  /** Reads the updates after the key `afterKey`, and then appends `updates`. It resolves when they are durable. */
  exchange(afterKey: number, updates: readonly Uint8Array[]): Promise<Unread>;
  /** Replaces the updates up to `lastKey` by a state that includes them. The state takes that key. */
  compact(lastKey: number, state: Uint8Array): Promise<void>;
  /** Calls `onAppend` when another tab may have appended something, and `onLost` when the log is gone for good. */
  listen(onAppend: () => void, onLost: () => void): void;
  /** Releases the actor. A transaction that has begun still ends before any later one of another tab. */
  close(): void;
}
