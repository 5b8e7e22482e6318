/**
 * Locks in the order of their requests. The key that was created first has the lock, and each other one waits for the key
 * before it. The revision of the key's creation is the fencing token.
 */

import { QuorateError } from "@quorate/calls";
import { type KeyValueMessage, METHODS, SORT_ORDER, SORT_TARGET } from "@quorate/etcd/wire";

import { textOf } from "../keys.ts";
import type { Place } from "../service.ts";
import { lostLock } from "../validity.ts";
import type { Endpoints } from "./endpoints.ts";
import { isAt, putOf, rangeIn, rangeOf, rangeOperation } from "./messages.ts";
import { follow } from "./watch.ts";

export interface Candidate {
  readonly name: string;
  /** Text in the key. */
  readonly value: string;
  readonly lease: string;
  /** Aborts when the lease has ended. */
  readonly ended: AbortSignal;
  /** Stops waiting. */
  readonly signal: AbortSignal | undefined;
}

/** Waits until no earlier key exists, or the signal aborts. */
export async function enterQueue(endpoints: Endpoints, candidate: Candidate): Promise<Place> {
  const { name, lease, ended, signal } = candidate;
  const queue = new LockQueue(endpoints, name, `${name}/${lease}`);
  const token = await queue.enter(candidate.value, lease);
  const stop = signal === undefined ? ended : AbortSignal.any([signal, ended]);
  while (!stop.aborted) {
    const { revision, previous } = await queue.look(token);
    if (previous === undefined) break;
    await queue.deletionOf(previous, revision, stop);
  }
  if (ended.aborted) throw lostLock(name);
  return { token, proof: queue.key };
}

/** The keys of all clients that hold the lock or wait for it. */
class LockQueue {
  /** That of this client. */
  readonly key: string;
  private readonly endpoints: Endpoints;
  private readonly name: string;

  constructor(endpoints: Endpoints, name: string, key: string) {
    this.endpoints = endpoints;
    this.name = name;
    this.key = key;
  }

  /** Creates the key, and returns the revision of its creation. */
  async enter(value: string, lease: string): Promise<number> {
    const request = {
      compare: [isAt("createRevision", this.key, 0)],
      success: [putOf(this.key, value, lease)],
      failure: [rangeOperation(rangeOf(this.key))],
    };
    // The key belongs to this call, so an earlier attempt has created it.
    const options = { mayRepeat: true };
    const { header, succeeded, responses } = await this.endpoints
      .call(METHODS.txn, request, options)
      .catch((error: unknown): never => {
        const isExpired =
          error instanceof QuorateError && error.message.includes("lease not found");
        throw isExpired ? lostLock(this.name) : error;
      });
    if (succeeded) return header?.revision ?? 0;
    return rangeIn(responses[0]).kvs[0]!.createRevision;
  }

  /**
   * The client before this one: the last earlier key with a lease. Other keys with the lock's name as their prefix do not
   * wait for it, and may never be deleted.
   * @throws QuorateError if this client's key is gone, for which the others do not wait
   */
  async look(
    token: number,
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
        { mayRepeat: true },
      );
      if (rangeIn(responses[1]).kvs[0]?.createRevision !== token) throw lostLock(this.name);
      const [previous] = rangeIn(responses[0]).kvs;
      if (previous === undefined || this.isInQueue(previous)) {
        return { revision: header?.revision ?? 0, previous: previous && textOf(previous.key) };
      }
      maxCreateRevision = previous.createRevision - 1;
    }
  }

  /** Keys of the lock `NAME/OTHER` begin with this name, too. */
  private isInQueue({ key, lease }: KeyValueMessage): boolean {
    return (
      lease !== "" &&
      !textOf(key)
        .slice(this.name.length + 1)
        .includes("/")
    );
  }

  async deletionOf(key: string, after: number, signal: AbortSignal): Promise<void> {
    try {
      for await (const { changes } of follow(this.endpoints, key, { after, signal })) {
        if (changes.some(({ value }) => value === undefined)) return;
      }
    } catch (error) {
      // The history was removed: the caller looks at the keys again.
      if (!(error instanceof QuorateError && error.code === "compacted")) throw error;
    }
  }
}
