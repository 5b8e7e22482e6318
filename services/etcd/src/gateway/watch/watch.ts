/** The Watch service: all watch streams of a server. */

import { type ServerCall } from "@quorate/grpc";
import { heapPart, SharedBudget } from "@quorate/net";

import { type EtcdStore } from "../../state/store.ts";
import { type Clock } from "@quorate/service";
import { type LeaderGate, type StreamHandler } from "../leader-gate.ts";
import { WatchHub } from "./watch-hub.ts";
import { type StreamOwner, WatchStream, type WatchStreamOptions } from "./watch-stream.ts";

export interface WatchLimits extends Pick<WatchStreamOptions, "fragmentBytes" | "onError"> {
  /** Interval of progress notifications to idle watchers. */
  readonly watchProgressMs: number;
  /** Whether history is discarded early when a quota comes near, as it is with the default retention. */
  readonly compactsEarly: boolean;
}

export class WatchService implements StreamOwner {
  readonly hub: WatchHub;
  private readonly store: EtcdStore;
  private readonly options: WatchStreamOptions;
  private readonly streams = new Set<WatchStream>();
  /** Streams with an unanswered progress request. */
  private readonly awaitingProgress = new Set<WatchStream>();
  private readonly stopNotifying: () => void;
  /** The auth revision at which the watchers' permissions were last checked, or 0 while authentication is disabled. */
  private checkedFor = 0;
  private readonly compactsEarly: boolean;
  /** The store's compacted revision when the watchers were last notified because of a compaction. */
  private notifiedFor: number;

  constructor(
    parts: Pick<WatchStreamOptions, "store" | "callers" | "headers" | "responder">,
    limits: WatchLimits,
    clock: Clock,
  ) {
    const { store } = parts;
    this.store = store;
    this.compactsEarly = limits.compactsEarly;
    this.notifiedFor = store.compactRevision;
    this.hub = new WatchHub(store, () => this.onSettled(), clock);
    // Watchers may use a quarter of the heap, and a single stream can take four fifths of that.
    const heap = new SharedBudget(heapPart(1 / 4), 4);
    this.options = { ...limits, ...parts, hub: this.hub, heap };
    this.stopNotifying = clock.every(limits.watchProgressMs, () => {
      for (const stream of this.streams) stream.notifyProgress("quiet");
    });
  }

  register(gate: LeaderGate): void {
    gate.stream("/etcdserverpb.Watch/Watch", (call) => this.open(call));
  }

  /** Delivers new changes of the store. */
  advance(): void {
    const { enabled, revision } = this.store.accounts;
    const current = enabled ? revision : 0;
    if (current !== this.checkedFor) {
      this.checkedFor = current;
      for (const stream of this.streams) stream.checkAccess();
    }
    this.hub.advance();
  }

  /** Number of open streams. */
  get size(): number {
    return this.streams.size;
  }

  onProgressWanted(stream: WatchStream): void {
    this.awaitingProgress.add(stream);
  }

  onClosed(stream: WatchStream): void {
    this.streams.delete(stream);
    this.awaitingProgress.delete(stream);
  }

  /**
   * Ends all watch streams.
   * @param message - The reason that the clients are given.
   */
  close(message: string): void {
    this.stopNotifying();
    for (const stream of this.streams) stream.end(message);
    this.hub.close();
  }

  private open(call: ServerCall): StreamHandler {
    const stream = new WatchStream(call, this.options, this);
    this.streams.add(stream);
    return stream;
  }

  private onSettled(): void {
    for (const stream of this.awaitingProgress) if (stream.answerProgress()) this.awaitingProgress.delete(stream);
    const { compactRevision } = this.store;
    if (!this.compactsEarly || compactRevision === this.notifiedFor || this.hub.isBehind) return;
    // History may now be shorter than the interval between progress notifications. Without another one, the client of a
    // quiet key would resume at a compacted revision after its next reconnection, although it has missed nothing.
    this.notifiedFor = compactRevision;
    for (const stream of this.streams) stream.notifyProgress("all");
  }
}
