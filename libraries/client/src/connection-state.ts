/**
 * Tracks whether the cluster is serving this client. An idle connection reveals nothing, so we ping the cluster, but
 * only while there are listeners. Each running election, scheduled job or discovery has one.
 */

import { notify, pause, QuorateError } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

import type { Backend } from "./backend.ts";

/**
 * The state of the client's connection to the cluster.
 * - `connected`: a node answers, and its cluster has a leader.
 * - `disconnected`: no node has answered for a few seconds, there is no leader, or the client is refused. The client
 *   keeps trying. Only this state has an `error`, which says why.
 * - `closed`: `close` was called. This state is final.
 */
export type ConnectionState =
  | { readonly type: "connected"; readonly error?: undefined }
  | { readonly type: "disconnected"; readonly error: QuorateError }
  | { readonly type: "closed"; readonly error?: undefined };

type Listener = (state: ConnectionState) => void;

/** Interval between pings, and also the timeout of each ping. It is longer than an election takes. */
const PING_MS = 2000;
/** A ping that takes longer than this is a sign of an outage, even if it succeeds in the end. */
const SLOW_MS = 1000;

export class ConnectionMonitor {
  private readonly backend: Backend;
  private readonly logger: Log;
  private readonly listeners = new Set<Listener>();
  /** The current state, or undefined until the first ping has finished. */
  private state: ConnectionState | undefined;
  /** Aborted to stop the pings. */
  private stopping = new AbortController();
  /** When the ping that is under way was sent, or undefined between pings. */
  private askedAt: number | undefined;
  /** When the last slow ping ended, or the last one that followed a failure. */
  private recoveredAt = -Infinity;

  constructor(backend: Backend, logger: Log) {
    this.logger = logger;
    this.backend = backend;
  }

  /** For how many milliseconds the pings have shown no sign of an outage. It is 0 during one. */
  get healthyForMs(): number {
    const now = performance.now();
    const isSlow = this.askedAt !== undefined && now - this.askedAt > SLOW_MS;
    return isSlow || this.state?.type === "disconnected" ? 0 : now - this.recoveredAt;
  }

  /** Calls an application's listener whenever the type of the state changes. Returns a function that removes it. */
  add(listener: Listener): () => void {
    let last: ConnectionState["type"] | undefined;
    return this.observe((state) => {
      if (state.type === last) return;
      last = state.type;
      notify(this.logger, "the listener of onState", () => listener(state));
    });
  }

  /** Calls `listener` with the result of each ping. Returns a function that removes it. */
  observe(listener: Listener): () => void {
    const own: Listener = (state) => {
      if (this.listeners.has(own)) listener(state);
    };
    this.listeners.add(own);
    // Report the current state asynchronously, because the listener may use the function that we return.
    queueMicrotask(() => this.state && own(this.state));
    if (this.listeners.size === 1 && this.state?.type !== "closed") void this.run();
    return () => {
      this.listeners.delete(own);
      if (this.listeners.size > 0 || this.state?.type === "closed") return;
      this.stopping.abort();
      this.state = undefined;
    };
  }

  close(): void {
    this.stopping.abort();
    this.enter({ type: "closed" });
  }

  private async run(): Promise<void> {
    this.stopping = new AbortController();
    const { signal } = this.stopping;
    const isOver = (): boolean => signal.aborted;
    while (!isOver()) {
      this.askedAt = performance.now();
      const state = await this.ping();
      if (isOver()) return;
      if (this.healthyForMs === 0) this.recoveredAt = performance.now();
      this.askedAt = undefined;
      this.enter(state);
      await pause(PING_MS, { signal, isBackground: true });
    }
  }

  private async ping(): Promise<ConnectionState> {
    try {
      await this.backend.ping(AbortSignal.timeout(PING_MS));
      return { type: "connected" };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return { type: "disconnected", error };
    }
  }

  private enter(state: ConnectionState): void {
    this.state = state;
    // A listener may close the client. The remaining listeners must then see only `closed`, and not this outdated
    // state.
    for (const listener of this.listeners) if (this.state === state) listener(state);
  }
}
