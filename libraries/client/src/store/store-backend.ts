/** Implements the client's `Backend` on a store, which is PostgreSQL or memory. */

import { atMost, hasCode, type Limit, pause, QuorateError } from "@quorate/calls";

import { type Entry, bytesOfValue, type Keys, textOf } from "../keys.ts";
import { OWN_KEYS } from "../own-keys.ts";
import { type LockStatus, type Place, RELEASE_MS, statusOf } from "../queue.ts";
import type {
  Backend,
  Batch,
  Change,
  ClusterMember,
  Commit,
  Committed,
  FollowOptions,
  LiveOptions,
  LockRequest,
  OnFailure,
  Session,
  State,
} from "../backend.ts";
import { keepProcessRunning, orAborted } from "../signals.ts";
import type { OutageLog } from "../outage-log.ts";
import { lostLease } from "../validity.ts";
import { Commits } from "./commits.ts";
import { Reads } from "./reads.ts";
import {
  checkSize,
  hexOf,
  MAX_KEY_BYTES,
  MAX_LOCK_VALUE_BYTES,
  MAX_WRITE_BYTES,
  type Page,
  type Range,
  rangeOf,
  type Row,
  type Store,
  type StoreCommit,
  type StoreOptions,
  textOfHex,
} from "./store.ts";
import { Sync } from "./sync.ts";
import { Watches } from "./watches.ts";

const RETRY_MS = 1000;

export class StoreBackend implements Backend {
  readonly hasSnapshots = true;
  private readonly store: Store;
  private readonly watches: Watches;
  private readonly reads: Reads;
  private readonly commits: Commits;
  private readonly sync: Sync;
  /** The revocations of leases that are under way. `close` waits for them. */
  private readonly revoking = new Set<Promise<unknown>>();

  constructor(store: Store, timeoutMs: number) {
    this.store = store;
    this.watches = new Watches(store);
    this.reads = new Reads(store, timeoutMs);
    this.commits = new Commits(store, timeoutMs);
    this.sync = new Sync(store, this.watches, timeoutMs);
  }

  read(keys: Keys, revision?: number, limit?: Limit): Promise<State> {
    return this.readPages(keys, revision, { limit });
  }

  /** @param owner - The lease with which the keys disappear. */
  async commit({ changes, conditions = [], places = [] }: Commit, limit?: Limit, owner?: string): Promise<Committed> {
    let bytes = 0;
    for (const change of changes) {
      if (change.type !== "put") continue;
      checkSize("the key", Buffer.byteLength(change.key), MAX_KEY_BYTES);
      bytes += Buffer.byteLength(change.key) + Buffer.byteLength(change.value);
    }
    checkSize("the write", bytes, MAX_WRITE_BYTES);
    const request = {
      changes: changes.flatMap((each): StoreCommit["changes"] =>
        each.type === "put" ? [{ key: hexOf(each.key), value: hexOf(each.value) }] : rangesToDelete(each.keys),
      ),
      conditions: conditions.map(({ key, revision }) => ({ key: hexOf(key), revision })),
      holders: places.map(({ id }) => id),
      owner,
    };
    const result = await this.commits.add(request, bytes, limit);
    if (!this.store.isListening) this.watches.onHint();
    return result;
  }

  async openSession(ttlSeconds: number, limit?: Limit): Promise<Session> {
    const ttlMs = 1000 * ttlSeconds;
    let askedAt = 0;
    const id = await this.store.call("lease", { ttlMs }, { limit, onSend: () => void (askedAt = performance.now()) });
    const validity = this.sync.keep(id, ttlMs, askedAt);
    let revoked: Promise<void> | undefined;
    return {
      signal: validity.signal,
      get isCertain() {
        return validity.isCertain;
      },
      put: async (key, value, within) => {
        const changes = [{ type: "put", key, value: bytesOfValue(value) } as const];
        const result = validity.isCertain ? await this.commit({ changes }, within, id) : undefined;
        if (result?.type === "committed") return result.revision;
        validity.end();
        throw lostLease();
      },
      end: () => {
        validity.end();
        return (revoked ??= this.revoke(id));
      },
    };
  }

  async enqueue(request: LockRequest, onFailure: OnFailure): Promise<Place | undefined> {
    checkSize("the lock's name", Buffer.byteLength(request.name), MAX_KEY_BYTES);
    checkSize("the lock's value", Buffer.byteLength(request.value), MAX_LOCK_VALUE_BYTES);
    try {
      return await this.sync.enqueue(request);
    } catch (error) {
      onFailure(error);
      throw error;
    }
  }

  async locks(names: Keys, limit?: Limit): Promise<readonly LockStatus[]> {
    const entries = await this.store.call("locks", rangeOf(names), { limit });
    return statusOf(
      entries.map((entry) => Object.assign(entry, { name: textOfHex(entry.name), value: textOfHex(entry.value) })),
    );
  }

  breakLock(name: string, limit?: Limit): Promise<number> {
    return this.store.call("break", { name: hexOf(name) }, { limit });
  }

  /** @param outageLog - Is told of outages, which the watch outlasts once it has begun. */
  async *watch(keys: Keys, options: FollowOptions, outageLog?: OutageLog): AsyncGenerator<Batch, void, undefined> {
    const { signal, isBackground = false } = options;
    const range = rangeOf(keys);
    let request = { ...range, after: options.after };
    /**
     * The changes of a revision that continues on the next page. They are held back, so that nobody sees half of a
     * transaction.
     */
    const unfinished: Change[] = [];
    const isOver = (): boolean => signal.aborted;
    for (let hasBegun = false; !isOver(); hasBegun = true) {
      const { hints } = this.watches;
      let page: Page;
      try {
        const limit = hasBegun ? undefined : options.limit;
        page = pageOf(
          await orAborted(this.reads.add({ ...request, type: "changes" }, { signal, isBackground, limit }), signal),
        );
      } catch (error) {
        if (isOver()) return;
        if (!hasBegun || !(error instanceof QuorateError) || error.code !== "unavailable") throw error;
        outageLog?.failed(error);
        continue;
      }
      outageLog?.succeeded();
      const { revision, rows, next } = page;
      for (const row of rows) unfinished.push(changeOf(row));
      yield {
        revision,
        changes: unfinished.splice(0, unfinished.findLastIndex((change) => change.revision <= revision) + 1),
      };
      if (next !== null) {
        Object.assign(request, next);
        continue;
      }
      const running = isBackground ? undefined : keepProcessRunning();
      const changed = this.watches.next(range, revision, hints, signal);
      this.sync.listen();
      request = { ...range, after: await changed };
      clearInterval(running);
    }
  }

  async *follow(
    prefix: string,
    { signal, limit, outageLog }: LiveOptions,
  ): AsyncGenerator<State | Batch, void, undefined> {
    const background = { signal, isBackground: true };
    let state: State | undefined = await this.readPages({ prefix }, undefined, { signal, limit });
    for (; !signal.aborted; state = undefined) {
      try {
        state ??= await this.readPages({ prefix }, undefined, background);
        yield state;
        yield* this.watch({ prefix }, { ...background, after: state.revision }, outageLog);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (hasCode(error, "compacted")) continue;
        outageLog.failed(error);
        await pause(RETRY_MS, background);
      }
    }
  }

  async members(limit?: Limit): Promise<readonly ClusterMember[]> {
    // As on the other backends, the call fails if no server answers.
    await this.locks("", limit);
    return this.store.members;
  }

  ping(signal: AbortSignal): Promise<void> {
    return this.sync.ping(signal);
  }

  async close(): Promise<void> {
    await Promise.all([this.sync.close(), ...this.revoking]);
    this.store.close();
  }

  private async readPages(keys: Keys, revision: number | undefined, options: StoreOptions): Promise<State> {
    const entries: Entry[] = [];
    for (const request = { ...rangeOf(keys), revision }; ;) {
      const page = pageOf(await this.reads.add({ ...request, type: "keys" }, options));
      // The cast is safe because a read returns no deletions.
      for (const row of page.rows) entries.push(changeOf(row) as Entry);
      if (page.next === null) return { revision: page.revision, entries };
      Object.assign(request, page.next);
    }
  }

  private async revoke(id: string): Promise<void> {
    const revoked = atMost(
      RELEASE_MS,
      this.store.call("revoke", { id }, { isBackground: true }).catch(() => {}),
    );
    this.revoking.add(revoked);
    await revoked;
    this.revoking.delete(revoked);
  }
}

/** Returns the ranges of a deletion. One by prefix leaves out the client's own keys. */
function rangesToDelete(keys: Keys): readonly Range[] {
  const [all, own] = [rangeOf(keys), rangeOf({ prefix: OWN_KEYS })];
  if (typeof keys === "string") return [all];
  if (keys.prefix.startsWith(OWN_KEYS)) return [];
  if (!OWN_KEYS.startsWith(keys.prefix)) return [all];
  return [
    { ...all, to: own.from },
    { ...all, from: own.to },
  ];
}

function pageOf(answer: Page | "compacted"): Page {
  if (answer !== "compacted") return answer;
  const causes = "it has been compacted, or the database has failed over, or was restored or emptied";
  throw new QuorateError("compacted", `the revision is gone, because ${causes}: read the keys again`);
}

function changeOf([key, value, revision]: Row): Change {
  const bytes = value === null ? undefined : Buffer.from(value, "hex");
  return { key: textOfHex(key), value: bytes && textOf(bytes), bytes, revision };
}
