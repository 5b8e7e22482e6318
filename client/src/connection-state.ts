/** Whether the cluster serves this client. An idle connection shows nothing, so a request tests it, but only while there are listeners. */

import { pause, QuorateError } from "@quorate/calls";

import { notify } from "./notify.ts";
import type { Service } from "./service.ts";

/**
 * - `connected`: a node answers, and its cluster has a leader.
 * - `disconnected`: no node has answered for some seconds, or there is no leader, or the client is refused. It keeps trying.
 * - `closed`: the last state, from the call of `close` on.
 */
export type ConnectionState =
  | { readonly type: "connected" }
  | { readonly type: "disconnected"; readonly error: QuorateError }
  | { readonly type: "closed" };

type Listener = (state: ConnectionState) => void;

/** Between two tests. Also the time for a test, which is longer than an election. */
const TEST_MS = 2000;

export class ConnectionMonitor {
  private readonly service: Service;
  private readonly listeners = new Set<Listener>();
  /** Undefined until the first test has ended. */
  private state: ConnectionState | undefined;
  /** Ends the tests. */
  private stopping = new AbortController();

  constructor(service: Service) {
    this.service = service;
  }

  /** Returns a function that removes the listener. */
  add(listener: Listener): () => void {
    let last: ConnectionState["type"] | undefined;
    const own: Listener = (state) => {
      if (state.type === last || !this.listeners.has(own)) return;
      last = state.type;
      notify(() => listener(state));
    };
    this.listeners.add(own);
    // The listener may use the result of this call.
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
      const state = await this.test();
      if (!isOver()) this.enter(state);
      await pause(TEST_MS, { signal, isBackground: true });
    }
  }

  private async test(): Promise<ConnectionState> {
    try {
      await this.service.ping(AbortSignal.timeout(TEST_MS));
      return { type: "connected" };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return { type: "disconnected", error };
    }
  }

  private enter(state: ConnectionState): void {
    this.state = state;
    // A listener may close the client, after which the others get only that state.
    for (const listener of this.listeners) if (this.state === state) listener(state);
  }
}
