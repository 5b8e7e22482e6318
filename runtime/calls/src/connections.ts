/** Manages one connection to the current node of a {@link Failover}. All calls share that connection. */

import { QuorateError } from "./errors.ts";
import { type Failover, NodeFailure, type RunOptions } from "./failover.ts";
import type { Limit } from "./limit.ts";

/** An open connection to one node. Each client extends this with what its protocol keeps for each connection. */
export interface Route {
  readonly connection: {
    readonly isOpen: boolean;
    /**
     * Closes the connection once its running calls have finished. If this method is absent, the connection is closed
     * immediately when the client moves to another node.
     */
    drain?(): void;
    close(): void;
  };
}

export class Connections<R extends Route> {
  private readonly failover: Failover;
  private readonly open: (endpoint: string) => Promise<R>;
  /** The connection to the current node, once it is open. */
  private route: R | undefined;
  /** The attempt to connect that is under way. */
  private opening: Promise<R> | undefined;

  /** @param open - Connects to an endpoint. It throws `NodeFailure` if another attempt may succeed. */
  constructor(failover: Failover, open: (endpoint: string) => Promise<R>) {
    this.failover = failover;
    this.open = open;
  }

  /**
   * Works like {@link Failover.run}, but passes each attempt an open connection instead of an endpoint.
   * @param limit - The signal and the timeout of the call that makes this request. Its signal replaces
   *   `options.signal`.
   */
  run<T>(attempt: (route: R, leftMs: number) => Promise<T>, options: RunOptions, limit?: Limit): Promise<T> {
    if (limit !== undefined) return this.runWithin(limit, attempt, options);
    const { deadline = Infinity } = options;
    if (this.route?.connection.isOpen === false) this.failOver(this.route);
    return this.failover.run(async (endpoint) => {
      const route = this.route ?? (await (this.opening ??= this.connect(endpoint)));
      try {
        if (!route.connection.isOpen) throw new NodeFailure("absent", "the connection has ended");
        return await attempt(route, Math.max(1, deadline - performance.now()));
      } catch (error) {
        if (error instanceof NodeFailure && !error.keepsNode) this.failOver(route);
        throw error;
      }
    }, options);
  }

  /** Moves later calls to the next node, unless another call has already given up on this connection. */
  failOver(route: R): void {
    if (this.route !== route) return;
    this.failover.moveToNext();
    this.replace(route);
  }

  /** Drops the connection, so that later calls open a new one to the current node. */
  replace(route: R): void {
    if (this.route !== route) return;
    this.route = undefined;
    if (route.connection.drain === undefined) route.connection.close();
    else route.connection.drain();
  }

  /** Closes the connection and stops retrying, so calls that are still waiting fail. */
  close(): void {
    this.failover.close();
    this.route?.connection.close();
  }

  private async runWithin<T>(
    limit: Limit,
    attempt: (route: R, leftMs: number) => Promise<T>,
    options: RunOptions,
  ): Promise<T> {
    const { signal } = limit;
    signal.throwIfAborted();
    const onFailure = (error: unknown): void => {
      if (error instanceof QuorateError) limit.failure = error.summary;
    };
    const isWrite = options.effect !== "none";
    // The limit is checked again before each attempt, because it may be reached while the connection is being opened.
    const result = await this.run((...args) => limit.attempt(isWrite, () => attempt(...args)), {
      ...options,
      signal,
      onFailure,
    });
    limit.failure = undefined;
    return result;
  }

  private connect(endpoint: string): Promise<R> {
    return this.open(endpoint).then(
      (route) => {
        this.opening = undefined;
        this.route = route;
        if (this.failover.isClosed) route.connection.close();
        return route;
      },
      (error: unknown): never => {
        this.opening = undefined;
        this.failover.moveToNext();
        throw error;
      },
    );
  }
}
