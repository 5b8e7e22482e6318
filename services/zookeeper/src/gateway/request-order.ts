/**
 * FIFO client order: a connection's requests take effect, and are answered, in the order of their arrival.
 *
 * Writes go to the log at once, many at a time, and the log keeps their order. A read is served as soon as the request
 * before it is answered. It cannot see a later write, because the replica delivers each write's result before it
 * applies the next command (replica-S13).
 *
 * Some requests wait for something other than the log, so a later write could overtake them. We call them _barriers_,
 * and hold back later writes until they are ready. `sync` and `reconfig` are barriers. So is a read that arrives while
 * a large command is being applied, or whose data must first be loaded from disk.
 */

import { Code } from "../state/errors.ts";
import type { StoreResult } from "../state/results.ts";
import type { JuteReader } from "../wire/reader.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";

/** A request that has not been answered yet. */
export interface PendingRequest {
  readonly xid: number;
  type: number;
  /** The request's undecoded body. A read keeps it until all earlier requests are answered. */
  record: JuteReader;
  readonly done: () => void;
  /** Monotonic time of arrival, in milliseconds. */
  readonly since: number;
  /** Whether the reply can be sent as soon as all earlier replies have been. */
  isReady: boolean;
  /** The result of a write or barrier. A read has none, because it is evaluated when its reply is sent. */
  result: StoreResult | undefined;
  /**
   * Set for a request that must not begin before all earlier requests are answered. It is called at that point to start
   * the request's work.
   */
  start: (() => void) | undefined;
}

interface Replier {
  /** Sends the reply to a request. A read is evaluated now, against the current tree. */
  answer(request: PendingRequest): void;
  /** Closes the connection, because a write's outcome is unknown or its session has moved. */
  abort(): void;
  /** Receives each write's result, even if the connection has closed. The result is undefined if it is unknown. */
  onExecuted(command: Uint8Array, result: StoreResult | undefined): void;
}

export class RequestOrder {
  private readonly tree: ReplicatedTree;
  private readonly replier: Replier;
  /** All unanswered requests, in the order of their arrival. */
  private readonly pending: PendingRequest[] = [];
  /**
   * The requests that are queued behind a barrier, which is a request such as `sync` that later writes must not
   * overtake. The list starts with the oldest unfinished barrier, followed by the later writes and barriers.
   */
  private readonly held: { readonly request: PendingRequest; readonly command?: Uint8Array }[] = [];

  constructor(tree: ReplicatedTree, replier: Replier) {
    this.tree = tree;
    this.replier = replier;
  }

  get size(): number {
    return this.pending.length;
  }

  /** Adds a request that this server answers without the log. If `loading` is given, the reply waits for it. */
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

  /** Adds a request that holds back all later ones until {@link finish} is called for it. */
  barrier(request: PendingRequest): void {
    this.pending.push(request);
    this.held.push({ request });
    this.advance();
  }

  /**
   * Marks a request as ready, and sends the replies that are now due. If a large command is only partly applied, this
   * first waits until that command has finished.
   */
  finish(request: PendingRequest): void {
    if (this.tree.store.isUnfinished) {
      const retry = (isOver: boolean): void => (isOver ? this.finish(request) : this.replier.abort());
      // Wait until the half-applied command has finished. The `stale` level does just that, and also works in read-only
      // mode, where there is no leader to ask. No more is needed, because the handshake has checked that the tree is
      // new enough for this client.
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
      this.replier.onExecuted(command, result);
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
      // The queue may be empty now, because answering can abort the connection.
      pending.shift()?.done();
    }
  }

  /**
   * Submits the writes that were held back, up to the first request that still holds back later ones (a barrier, such
   * as `sync`).
   */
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
