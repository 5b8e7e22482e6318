/**
 * Keeps one tab's replica in step with the log that all tabs share. It works in rounds, one at a time. A round merges
 * what other tabs have appended, and appends this tab's unsaved updates. These two rules keep the log complete:
 *
 * - Updates are appended in their order, and none is left out after a failure. So each one follows those that it builds
 *   on.
 * - A compaction replaces only updates that this tab has merged, by a state whose changes are all in the log. So it
 *   loses nothing, even if other tabs append or compact at the same time.
 */

import type { Replica } from "@quorate/crdt";

import type { Unread, UpdateLog } from "./update-log.ts";

/**
 * The log is compacted when its updates are larger than both the last state and `bytes`, which bounds its size. It is
 * also compacted when it has this many `updates`, because reading many small rows is slower than reading one large one.
 */
export interface Compaction {
  readonly bytes: number;
  readonly updates: number;
}

export class LogWriter {
  private readonly replica: Replica<unknown, unknown>;
  private readonly log: UpdateLog;
  private readonly compaction: Compaction;
  private readonly unsaved: Uint8Array[] = [];
  /** The replica includes the log up to this key. */
  private lastKey: number;
  /** The updates that came from the log, and so need not be appended. */
  private readonly logged = new WeakSet<Uint8Array>();
  /** The size of the state that this tab last loaded or wrote, and what the log has gained since. */
  private sizes: { readonly stateBytes: number; bytes: number; updates: number };

  /** @param loaded - The whole log, from which `replica` was decoded. */
  constructor(replica: Replica<unknown, unknown>, log: UpdateLog, loaded: Unread, compaction: Compaction) {
    this.replica = replica;
    this.log = log;
    this.compaction = compaction;
    this.lastKey = loaded.lastKey;
    this.sizes = { stateBytes: loaded.updates[0]?.length ?? 0, bytes: 0, updates: 0 };
    this.count(loaded.updates.slice(1));
  }

  /** Takes an update of the replica, and returns whether it needs a round to be saved. */
  add(update: Uint8Array): boolean {
    if (this.logged.has(update)) return false;
    // Copy the update, because its owner may reuse the buffer, and because IndexedDB stores the whole buffer behind a
    // view.
    this.unsaved.push(new Uint8Array(update));
    return true;
  }

  /**
   * Saves all changes that the replica has at this moment. The previous round must have ended.
   * @throws the log's error, after which another round may succeed, or a CrdtError for an update that cannot be merged.
   */
  async round(): Promise<void> {
    const batch = [...this.unsaved];
    const { updates, lastKey } = await this.log.exchange(this.lastKey, batch);
    this.unsaved.splice(0, batch.length);
    for (const update of updates) this.logged.add(update);
    this.replica.merge(updates);
    this.lastKey = lastKey;
    this.count([...updates, ...batch]);
  }

  get hasUnsaved(): boolean {
    return this.unsaved.length > 0;
  }

  /**
   * If a compaction is due, this encodes the state, and returns the function that writes it. Call that only after the
   * next round has succeeded, because the state includes the unsaved updates.
   */
  prepareCompaction(): (() => Promise<void>) | undefined {
    const { sizes, compaction, lastKey } = this;
    if (sizes.updates < compaction.updates && sizes.bytes <= Math.max(sizes.stateBytes, compaction.bytes))
      return undefined;
    const state = this.replica.encode();
    this.sizes = { stateBytes: state.length, bytes: 0, updates: 0 };
    return () => this.log.compact(lastKey, state);
  }

  private count(updates: readonly Uint8Array[]): void {
    this.sizes.updates += updates.length;
    for (const { length } of updates) this.sizes.bytes += length;
  }
}
