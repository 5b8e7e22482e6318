/**
 * FIFO client order: the requests of a connection take effect, and are answered, in the order of their arrival.
 *
 * Writes go to the log at once, many at a time, and the log keeps their order. A read is served as soon as the request
 * before it is answered. If that is a write, the tree contains no later command at that moment (replica-S13). A
 * barrier, `sync` or `reconfig`, does not end at a position in the log, so later writes are held back until it is ready.
 * A read is a barrier, too, if it arrives while a large command is being applied, or until its data is loaded from the disk.
 */

import { Code } from "../state/errors.ts";
import type { StoreResult } from "../state/results.ts";
import type { JuteReader } from "../wire/reader.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";

/** A request without a reply so far. */
export interface PendingRequest {
  readonly xid: number;
  type: number;
  /** The record of a read, which is served after all earlier requests. */
  record: JuteReader;
  readonly done: () => void;
  /** Monotonic time of arrival, in milliseconds. */
  readonly since: number;
  /** The reply can be sent after those before it. */
  isReady: boolean;
  /** The outcome of anything but a read. */
  result: StoreResult | undefined;
  /** Starts a barrier that depends on all earlier requests, once these are answered. */
  start: (() => void) | undefined;
}

interface Replier {
  /** Sends the reply to a request, for a read from the present tree. */
  answer(request: PendingRequest): void;
  /** A write has an unknown outcome, or its session has moved. */
  abort(): void;
}

export class RequestOrder {
  private readonly tree: ReplicatedTree;
  private readonly replier: Replier;
  private readonly pending: PendingRequest[] = [];
  /** The first barrier that is not ready, and the barriers and writes after it. */
  private readonly held: { readonly request: PendingRequest; readonly command?: Uint8Array }[] = [];

  constructor(tree: ReplicatedTree, replier: Replier) {
    this.tree = tree;
    this.replier = replier;
  }

  get size(): number {
    return this.pending.length;
  }

  /** Adds a request that this server answers by itself, after `loading` if there is one. */
  read(request: PendingRequest, loading?: Promise<void>): void {
    if (this.tree.store.isUnfinished || loading !== undefined) this.barrier(request);
    else this.pending.push(request);
    if (loading === undefined) this.finish(request);
    else loading.then(() => this.finish(request)).catch(() => this.replier.abort());
  }

  write(request: PendingRequest, command: Uint8Array): void {
    this.pending.push(request);
    if (this.held.length === 0) return this.execute(request, command);
    this.tree.quota.reserve(command.length);
    this.held.push({ request, command });
  }

  /** Adds a request that later ones wait for, until {@link finish}. */
  barrier(request: PendingRequest): void {
    this.pending.push(request);
    this.held.push({ request });
    this.advance();
  }

  /** A request is ready for its reply. */
  finish(request: PendingRequest): void {
    if (this.tree.store.isUnfinished) {
      const retry = (isOver: boolean): void =>
        isOver ? this.finish(request) : this.replier.abort();
      // The handshake has checked that this client may see the tree, which in read-only mode may be stale.
      return this.tree.synchronize(retry, "stale");
    }
    request.isReady = true;
    this.advance();
    if (this.held.length > 0) this.release();
  }

  /** Removes all requests and returns them. Writes that are held back are never executed. */
  clear(): readonly PendingRequest[] {
    for (const { command } of this.held.splice(0)) this.tree.quota.release(command?.length ?? 0);
    return this.pending.splice(0);
  }

  private execute(request: PendingRequest, command: Uint8Array): void {
    this.tree.execute(command, (result) => {
      // As in ZooKeeper, a connection that has lost its session gets no reply: clients retry after a disconnection.
      if (result === undefined || result.code === Code.sessionMoved) return this.replier.abort();
      request.result = result;
      this.finish(request);
    });
  }

  /** Sends all replies that are ready. */
  private advance(): void {
    const { pending } = this;
    for (let next = pending[0]; next !== undefined; next = pending[0]) {
      if (!next.isReady) {
        const { start } = next;
        next.start = undefined;
        return start?.();
      }
      this.replier.answer(next);
      // The answer may have aborted the connection, which ends all requests.
      pending.shift()?.done();
    }
  }

  /** Submits the writes before the first barrier that is not ready. */
  private release(): void {
    const { held } = this;
    for (let next = held[0]; next !== undefined; next = held[0]) {
      const { request, command } = next;
      if (command === undefined && !request.isReady) return;
      held.shift();
      if (command === undefined) continue;
      this.tree.quota.release(command.length);
      this.execute(request, command);
    }
  }
}
