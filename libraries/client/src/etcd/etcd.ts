/** Implements the client's `Backend` over etcd's API, for Quorate and etcd clusters. */

import { type Limit, pause, QuorateError } from "@quorate/calls";
import { METHODS } from "@quorate/etcd/wire";

import type { Keys } from "../keys.ts";
import type { LockStatus, Place } from "../queue.ts";
import type {
  Backend,
  Batch,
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
import { commit } from "./commit.ts";
import { type CallOptions, Endpoints, type EndpointsOptions } from "./endpoints.ts";
import { breakLock, readLocks } from "./lock-status.ts";
import { EtcdLocks } from "./locks.ts";
import { entryOf, rangeOf } from "./messages.ts";
import { RANGE } from "./range.ts";
import { openSession } from "./session.ts";
import { follow } from "./watch.ts";

const RETRY_MS = 1000;

export class Etcd implements Backend {
  readonly hasSnapshots = true;
  private readonly endpoints: Endpoints;
  private readonly ownLocks: EtcdLocks;

  constructor(options: EndpointsOptions) {
    this.endpoints = new Endpoints(options);
    this.ownLocks = new EtcdLocks(this.endpoints);
  }

  read(keys: Keys, revision = 0, limit?: Limit): Promise<State> {
    return this.range(keys, revision, { limit });
  }

  commit(changes: Commit, limit?: Limit): Promise<Committed> {
    return commit(this.endpoints, changes, limit);
  }

  openSession(ttlSeconds: number, limit?: Limit): Promise<Session> {
    return openSession(this.endpoints, ttlSeconds, 0, { limit });
  }

  enqueue(request: LockRequest, onFailure: OnFailure): Promise<Place | undefined> {
    return this.ownLocks.enqueue(request, onFailure);
  }

  locks(names: Keys, limit?: Limit): Promise<readonly LockStatus[]> {
    return readLocks(this.endpoints, names, limit);
  }

  breakLock(name: string, limit?: Limit): Promise<number> {
    return breakLock(this.endpoints, name, limit);
  }

  watch(keys: Keys, options: FollowOptions): AsyncGenerator<Batch, void, undefined> {
    return follow(this.endpoints, keys, options);
  }

  async *follow(
    prefix: string,
    { signal, limit, outageLog }: LiveOptions,
  ): AsyncGenerator<State | Batch, void, undefined> {
    let state: State | undefined = await this.range({ prefix }, 0, { signal, limit });
    const isOver = (): boolean => signal.aborted;
    while (!isOver()) {
      try {
        state ??= await this.range({ prefix }, 0, { signal, isBackground: true });
        yield state;
        const options = { after: state.revision, signal, isBackground: true, isSingleStream: true };
        for await (const batch of follow(this.endpoints, { prefix }, options)) {
          outageLog.succeeded();
          yield batch;
        }
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        // After a failed watch, read all keys again at once, because the cluster may have been compacted, restored or
        // emptied. Pause only if the read itself failed, or if the watch is not allowed.
        if (state === undefined || error.code === "refused") {
          if (!isOver()) outageLog.failed(error);
          await pause(RETRY_MS, { signal, isBackground: true });
        }
        state = undefined;
      }
    }
  }

  async members(limit?: Limit): Promise<readonly ClusterMember[]> {
    const { members } = await this.endpoints.call(METHODS.memberList, {}, { limit });
    return members.map(({ name, clientUrls }) => ({ name, urls: clientUrls }));
  }

  /**
   * Checks that the cluster is serving. We call `memberList` because it needs no permission, and still fails if the
   * node has no leader.
   */
  async ping(signal: AbortSignal): Promise<void> {
    await this.endpoints.call(METHODS.memberList, {}, { signal, isBackground: true });
  }

  close(): Promise<void> {
    this.ownLocks.close();
    return this.endpoints.close();
  }

  private async range(keys: Keys, revision: number, options: CallOptions): Promise<State> {
    const read = await this.endpoints.call(RANGE, { ...rangeOf(keys), revision }, options);
    return { revision: read.revision, entries: read.kvs.map(entryOf) };
  }
}
