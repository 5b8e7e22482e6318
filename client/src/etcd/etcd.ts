/** Implements the client's `Service` over etcd's API, for Quorate and etcd clusters. */

import { pause, QuorateError } from "@quorate/calls";
import { METHODS } from "@quorate/etcd/wire";

import type { Keys } from "../keys.ts";
import type {
  Batch,
  ClusterMember,
  Commit,
  Committed,
  FollowOptions,
  LockStatus,
  Service,
  Session,
  State,
} from "../service.ts";
import { deletePrefix } from "./delete-prefix.ts";
import { Endpoints, type EndpointsOptions } from "./endpoints.ts";
import { readLocks } from "./lock-queue.ts";
import { entryOf, isAt, operationOf, rangeOf } from "./messages.ts";
import { openSession } from "./session.ts";
import { transact } from "./transaction.ts";
import { follow } from "./watch.ts";

const RETRY_MS = 1000;

export class Etcd implements Service {
  readonly hasLockDelay = false;
  readonly hasSnapshots = true;
  private readonly endpoints: Endpoints;

  constructor(options: EndpointsOptions) {
    this.endpoints = new Endpoints(options);
  }

  async read(keys: Keys, revision = 0, isBackground = false): Promise<State> {
    const range = { ...rangeOf(keys), revision };
    const { header, kvs } = await this.endpoints.call(METHODS.range, range, { isBackground });
    return { revision: header?.revision ?? 0, entries: kvs.map(entryOf) };
  }

  async commit({ changes, conditions = [], place }: Commit): Promise<Committed> {
    const [first] = changes;
    if (first?.type === "delete" && typeof first.keys !== "string") {
      return deletePrefix(this.endpoints, first.keys.prefix, place);
    }
    const unchanged = conditions.map(({ key, revision }) => isAt("modRevision", key, revision));
    return transact(this.endpoints, unchanged, changes.map(operationOf), place);
  }

  openSession(ttlSeconds: number, graceSeconds = 0): Promise<Session> {
    return openSession(this.endpoints, ttlSeconds, graceSeconds);
  }

  locks(names: Keys): Promise<readonly LockStatus[]> {
    return readLocks(this.endpoints, names);
  }

  watch(keys: Keys, options: FollowOptions): AsyncGenerator<Batch, void, undefined> {
    return follow(this.endpoints, keys, options);
  }

  async *follow(prefix: string, signal: AbortSignal): AsyncGenerator<State | Batch, void, undefined> {
    let state: State | undefined = await this.read({ prefix });
    while (!signal.aborted) {
      try {
        state ??= await this.read({ prefix }, 0, true);
        yield state;
        const options = { after: state.revision, signal, isBackground: true, isSingleStream: true };
        yield* follow(this.endpoints, { prefix }, options);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        // After a failed watch, read all keys again at once, because the cluster may have been compacted, restored or
        // emptied. Pause only if the read itself failed.
        if (state === undefined) await pause(RETRY_MS, { signal, isBackground: true });
        state = undefined;
      }
    }
  }

  async members(): Promise<readonly ClusterMember[]> {
    const { members } = await this.endpoints.call(METHODS.memberList, {});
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
    return this.endpoints.close();
  }
}
