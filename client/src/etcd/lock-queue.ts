/**
 * A fair lock on etcd, built as a queue of keys. The oldest key holds the lock, and every other client waits for the
 * key just before its own. A key's creation revision is the fencing token.
 */

import { hasCode, pause, QuorateError } from "@quorate/calls";
import { type KeyValueMessage, METHODS, SORT_ORDER, SORT_TARGET } from "@quorate/etcd/wire";

import { type Keys, textOf } from "../keys.ts";
import { busy, lockKeyName, queuesOf, statusOf, waitsFor } from "../queue.ts";
import type { FollowOptions, LockRequest, LockStatus, HeldLock } from "../service.ts";
import { anyOf } from "../signals.ts";
import { lostLock, type Validity } from "../validity.ts";
import type { Caller, Endpoints } from "./endpoints.ts";
import { isAt, putOf, rangeIn, rangeOf, rangeOperation } from "./messages.ts";
import { follow } from "./watch.ts";

const RETRY_MS = 200;

/**
 * Joins the lock's queue, and waits until it is our turn or the request's signal aborts. If our key in the queue is
 * deleted while we hold the lock, `validity` is ended.
 */
export async function enterQueue(
  endpoints: Endpoints,
  request: LockRequest,
  lease: string,
  validity: Validity,
): Promise<HeldLock> {
  const { name, value, isShared, ifFree } = request;
  const queue = new LockQueue(endpoints, name, `${name}/${lockKeyName(lease, isShared)}`);
  const token = await queue.enter(value, lease, request.signal);
  const { signal } = anyOf(request.signal, validity.signal);
  while (!signal.aborted) {
    const { revision, previous } = await queue.look(token, isShared, signal);
    if (previous === undefined) {
      const end = (): void => validity.end();
      // Treat the lock as lost if the watch fails too, because we could no longer notice that our key was deleted.
      queue.ownDeletion(token, revision, validity.signal).then(end, end);
      return { token, proof: queue.key };
    }
    if (ifFree) throw busy(name);
    request.onBusy?.();
    await queue.deletionOf(previous, { after: revision, signal });
  }
  throw lostLock(name);
}

/** Returns the status of the named locks. It reads all keys in their range, but fetches only the holders' values. */
export async function readLocks(endpoints: Caller, names: Keys): Promise<readonly LockStatus[]> {
  const { header, kvs } = await endpoints.call(METHODS.range, { ...rangeOf(queuesOf(names)), keysOnly: true });
  const contenders = kvs
    .filter(({ key, lease }) => lease !== "" && textOf(key).endsWith(lease))
    .map(({ key, createRevision }) => ({ key: textOf(key), token: createRevision, value: "" }));
  const holders = new Set(statusOf(names, contenders).flatMap((lock) => lock.holders.map(({ id }) => id)));
  for (const contender of contenders.filter(({ key }) => holders.has(key))) {
    const range = { ...rangeOf(contender.key), revision: header?.revision ?? 0 };
    contender.value = textOf((await endpoints.call(METHODS.range, range)).kvs[0]!.value);
  }
  return statusOf(names, contenders);
}

/** The keys of all clients that hold the lock or wait for it. */
class LockQueue {
  /** This client's own key in the queue. */
  readonly key: string;
  private readonly endpoints: Endpoints;
  private readonly name: string;

  constructor(endpoints: Endpoints, name: string, key: string) {
    this.endpoints = endpoints;
    this.name = name;
    this.key = key;
  }

  /** Creates the key, and returns the revision of its creation. */
  async enter(value: string, lease: string, signal: AbortSignal): Promise<number> {
    const request = {
      compare: [isAt("createRevision", this.key, 0)],
      success: [putOf(this.key, value, lease)],
      failure: [rangeOperation(rangeOf(this.key))],
    };
    // Retrying is safe because the key is unique to this call. If the key already exists, an earlier attempt created
    // it.
    const options = { mayRepeat: true, signal };
    const { header, succeeded, responses } = await this.endpoints
      .call(METHODS.txn, request, options)
      .catch((error: unknown): never => {
        const isExpired = error instanceof QuorateError && error.message.includes("lease not found");
        throw isExpired ? lostLock(this.name) : error;
      });
    if (succeeded) return header?.revision ?? 0;
    return rangeIn(responses[0]).kvs[0]!.createRevision;
  }

  /**
   * Finds the key that this client must wait for: the newest earlier key with a lease. Other keys under the lock's
   * prefix are skipped, because they are not part of the queue and may never be deleted.
   * @throws QuorateError `lost` if this client's key is gone, because the others would then not wait for it.
   */
  async look(
    token: number,
    isShared: boolean,
    signal: AbortSignal,
  ): Promise<{ readonly revision: number; readonly previous: string | undefined }> {
    for (let maxCreateRevision = token - 1; ;) {
      const before = rangeOperation({
        ...rangeOf({ prefix: `${this.name}/` }),
        maxCreateRevision,
        sortOrder: SORT_ORDER.descend,
        sortTarget: SORT_TARGET.create,
        limit: 1,
        keysOnly: true,
      });
      const own = rangeOperation({ ...rangeOf(this.key), keysOnly: true });
      const { header, responses } = await this.endpoints.call(
        METHODS.txn,
        { compare: [], success: [before, own], failure: [] },
        { mayRepeat: true, signal },
      );
      if (rangeIn(responses[1]).kvs[0]?.createRevision !== token) throw lostLock(this.name);
      const [previous] = rangeIn(responses[0]).kvs;
      if (previous === undefined || (this.isInQueue(previous) && waitsFor(isShared, textOf(previous.key)))) {
        return { revision: header?.revision ?? 0, previous: previous && textOf(previous.key) };
      }
      maxCreateRevision = previous.createRevision - 1;
    }
  }

  /**
   * Whether a key is in this lock's queue. The keys of a nested lock such as `NAME/OTHER` have the same prefix, but
   * belong to another queue.
   */
  private isInQueue({ key, lease }: KeyValueMessage): boolean {
    return (
      lease !== "" &&
      !textOf(key)
        .slice(this.name.length + 1)
        .includes("/")
    );
  }

  /** Resolves when this client's key is gone, or the signal aborts. */
  async ownDeletion(token: number, revision: number, signal: AbortSignal): Promise<void> {
    const options = { signal, isBackground: true };
    for (let after = revision; ;) {
      try {
        if ((await this.deletionOf(this.key, { ...options, after })) || signal.aborted) return;
        const { header, kvs } = await this.endpoints.call(METHODS.range, rangeOf(this.key), options);
        if (kvs[0]?.createRevision !== token) return;
        after = header?.revision ?? after;
      } catch (error) {
        // Keep retrying during an outage. It is up to the lease to decide when the lock is lost.
        if (!hasCode(error, "unavailable")) throw error;
        await pause(RETRY_MS, options);
      }
    }
  }

  /**
   * Waits until a key is deleted. Returns false if the signal has aborted, or if the watch may have missed the
   * deletion.
   */
  async deletionOf(key: string, options: FollowOptions): Promise<boolean> {
    try {
      const batches = follow(this.endpoints, key, { ...options, isSingleStream: true });
      for await (const { changes } of batches) {
        if (changes.some(({ value }) => value === undefined)) return true;
      }
    } catch (error) {
      // The stream has broken, and the cluster may have been restored since. Return false, so that the caller reads the
      // keys again.
      if (!hasCode(error, "compacted")) throw error;
    }
    return false;
  }
}
