/**
 * Implements the client's `Backend` on a ZooKeeper ensemble. ZooKeeper stores no history, so it supports live maps, but
 * not watches that report every change.
 */

import { type Limit, pause, QuorateError } from "@quorate/calls";
import { childOf, read, readNode, ROOT, sync, watchTree } from "@quorate/zookeeper/client";

import type { Keys } from "../keys.ts";
import type { LockStatus, Place } from "../queue.ts";
import type {
  Backend,
  Batch,
  ClusterMember,
  Commit,
  Committed,
  LiveOptions,
  LockRequest,
  OnFailure,
  Session,
  State,
} from "../backend.ts";
import { commit } from "./changes.ts";
import { ZooKeeperLease } from "./lease.ts";
import { breakLock, OwnEntry, queuePath, readLocks } from "./lock-queue.ts";
import { type EnsembleOptions, EnsembleSession } from "./session.ts";
import { SharedSessions } from "./shared-session.ts";
import { directoryOf, expectOk, isMissing, readState } from "./tree.ts";

/**
 * Timeout of the session for ordinary calls. Its value matters little, because no lock or lease depends on that
 * session.
 */
const SESSION_MS = 10_000;
const RETRY_MS = 1000;
const READ = { mayRepeat: true };

export class ZooKeeper implements Backend {
  readonly hasSnapshots = false;
  private readonly leased: SharedSessions;
  private readonly session: EnsembleSession;

  constructor(options: EnsembleOptions) {
    this.leased = new SharedSessions(options);
    this.session = new EnsembleSession(options, SESSION_MS);
  }

  read(keys: Keys, _revision?: number, limit?: Limit): Promise<State> {
    return readState(this.session.within(limit), keys);
  }

  commit(changes: Commit, limit?: Limit): Promise<Committed> {
    return commit(this.session.within(limit), changes);
  }

  async openSession(ttlSeconds: number, limit?: Limit): Promise<Session> {
    return new ZooKeeperLease(await this.leased.join(ttlSeconds, 0, { limit }));
  }

  async enqueue(request: LockRequest, onFailure: OnFailure): Promise<Place | undefined> {
    const directory = queuePath(this.session, request.name);
    const shared = await this.leased.join(request.ttlSeconds, Math.ceil(request.lockDelayMs / 1000), { onFailure });
    return new OwnEntry(shared, request, directory).enqueue(onFailure);
  }

  locks(names: Keys, limit?: Limit): Promise<readonly LockStatus[]> {
    return readLocks(this.session.within(limit), names);
  }

  breakLock(name: string, limit?: Limit): Promise<number> {
    return breakLock(this.session.within(limit), name);
  }

  watch(): AsyncGenerator<Batch, void, undefined> {
    throw new QuorateError(
      "refused",
      "ZooKeeper stores no history, so a watch would miss changes: use live(), a map with the latest values",
    );
  }

  async *follow(prefix: string, { signal, limit, outageLog }: LiveOptions): AsyncGenerator<State, void, undefined> {
    const directory = directoryOf(this.session, prefix);
    let isFirst = true;
    const isOver = (): boolean => signal.aborted;
    while (!isOver()) {
      // Start listening before the keys are read, so that no later change is missed.
      const event = this.session.event(directory, signal);
      try {
        // Set the watch again before each read, because it is lost when the connection breaks. Repeating this is
        // harmless, since a server keeps only one such watch.
        const options = { mayRepeat: true, isBackground: !isFirst, signal };
        const caller = this.session.within(isFirst ? limit : undefined);
        expectOk(await caller.call(watchTree(directory), options), directory);
        yield await readState(caller, { prefix });
        outageLog.succeeded();
        isFirst = false;
        await event;
      } catch (error) {
        if (isFirst || !(error instanceof QuorateError)) throw error;
        if (!isOver()) outageLog.failed(error);
        await pause(RETRY_MS, { signal, isBackground: true });
      }
    }
  }

  async members(limit?: Limit): Promise<readonly ClusterMember[]> {
    const path = childOf("/zookeeper", "config");
    const reply = await this.session.call(read("getData", path), { ...READ, limit });
    const text = isMissing(reply, path) ? "" : (readNode(reply.body).data ?? "");
    // Each line looks like `server.1=10.0.0.1:2888:3888:participant;0.0.0.0:2181`.
    const lines = text.matchAll(/^server\.(\d+)=([^;\n]*?):\d+:\d+[^;\n]*(?:;(?:(.*):)?(\d+))?$/gm);
    return Array.from(lines, ([, name = "", host, own, port]) => {
      const isOpen = own === undefined || own === "0.0.0.0" || own === "[::]";
      const urls = port === undefined ? [] : [`zookeeper://${isOpen ? host : own}:${port}`];
      return { name, urls };
    });
  }

  async ping(signal: AbortSignal): Promise<void> {
    expectOk(await this.session.call(sync(ROOT), { ...READ, signal, isBackground: true }));
  }

  async close(): Promise<void> {
    await Promise.all([this.session.close(), this.leased.close()]);
  }
}
