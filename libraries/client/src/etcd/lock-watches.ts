/**
 * Tells a client's places on etcd when they hold their lock, and when their entry is gone.
 *
 * For each queue in which the client has such places, it keeps a copy of the entries. It starts a watch, reads the
 * queue once, and then applies the watch's events, so a handover costs no further request. All watches share one
 * stream. If that stream breaks, everything begins again with a new read, which is also correct after a compaction or a
 * restore.
 *
 * A client that is far from the front watches only one entry before it. So a handover wakes the next waiter, and the
 * one after that reads the queue, however many clients wait. Semaphores are the exception, because no single entry
 * blocks their waiters.
 */

import { detached, hasCode, QuorateError } from "@quorate/calls";
import { type Binary, METHODS, watchCreateRequest, type WatchRequest, type WatchResponse } from "@quorate/etcd/wire";

import type { Place } from "../queue.ts";
import type { Endpoints, OpenStream } from "./endpoints.ts";
import { type Entry, QueueCache } from "./queue-cache.ts";
import { RANGE } from "./range.ts";

/** A client without a place in a busy queue stops watching it after this many changes. */
const IDLE_REPORTS = 4;

/** One stream of watches, from its opening until it breaks. */
interface WatchStream {
  readonly stream: OpenStream<WatchRequest, WatchResponse>;
  /**
   * The queues whose watches the server has yet to confirm, by the id that each will get. Servers count a stream's
   * watches from 0, but `etcd grpc-proxy` may confirm them in another order.
   */
  readonly requested: Map<number, QueueCache>;
  nextId: number;
  readonly byWatchId: Map<number, QueueCache>;
}

export class QueueWatches {
  private readonly endpoints: Endpoints;
  /** The watched queues, by the prefix of their entries. */
  private readonly queues = new Map<Binary, QueueCache>();
  private watching: WatchStream | undefined;
  private isRunning = false;
  private isClosed = false;

  constructor(endpoints: Endpoints) {
    this.endpoints = endpoints;
  }

  add(prefix: Binary, place: Place): void {
    let queue = this.queues.get(prefix);
    if (queue === undefined) {
      this.queues.set(prefix, (queue = new QueueCache(prefix)));
      this.request(queue);
    }
    queue.add(place);
    this.adjust(queue);
    if (!this.isRunning) void detached(() => this.run());
  }

  /**
   * The queue stays watched until the next {@link cleanUp}, because a client that has waited for a lock often asks for
   * it again at once.
   */
  remove(prefix: Binary, place: Place): void {
    this.queues.get(prefix)?.places.delete(place);
  }

  /** Reads the whole queues of these places again, if their own entries are not watched. */
  verify(places: ReadonlySet<Place>): void {
    const blind = this.queues.values().filter((queue) => queue.blocker && !queue.places.isDisjointFrom(places));
    for (const queue of blind.toArray()) this.replace(queue, undefined);
  }

  /**
   * Ends the watches that no place needs. It also ends the stream if that has no watches left, or if the client has
   * given up on its node, which may never send another event.
   */
  cleanUp(): void {
    for (const queue of this.queues.values()) if (queue.places.size === 0) this.drop(queue);
    const stream = this.watching?.stream;
    if (this.queues.size === 0 || stream?.isCurrent() === false) stream?.cancel();
  }

  close(): void {
    this.isClosed = true;
  }

  private async run(): Promise<void> {
    this.isRunning = true;
    const backoff = this.endpoints.backoff();
    while (this.queues.size > 0 && !this.isClosed) {
      try {
        const stream = await this.endpoints.stream(METHODS.watch, { isBackground: true });
        await this.follow({ stream, requested: new Map(), nextId: 0, byWatchId: new Map() }, () => backoff.reset());
      } catch (error) {
        for (const queue of this.queues.values()) this.fail(queue, error);
      }
      await backoff.wait({ isBackground: true });
    }
    this.isRunning = false;
  }

  /** Watches all queues on a new stream, until it ends. */
  private async follow(watching: WatchStream, onWatching: () => void): Promise<void> {
    const { stream, requested, byWatchId } = watching;
    this.watching = watching;
    for (const queue of this.queues.values()) this.request(queue);
    for await (const { created, canceled, watchId, events } of stream.responses) {
      // A refusal has no id.
      const queue =
        created && canceled ? requested.values().next().value : (created ? requested : byWatchId).get(watchId);
      if (queue === undefined) continue;
      if (canceled) {
        // Usually the login has expired, and a new connection helps. The read shows whether the user has lost the right
        // instead.
        void this.load(queue, watching);
        break;
      }
      if (created) {
        requested.delete(watchId);
        byWatchId.set((queue.watchId = watchId), queue);
        if (queue.places.size === 0) this.drop(queue);
        else void this.load(queue, watching);
        onWatching();
      } else {
        queue.apply(events);
        this.adjust(queue);
      }
    }
    this.watching = undefined;
    stream.cancel();
    if (this.queues.size > 0) stream.leave();
  }

  /** Watches less or more of a queue, if its places now need that. */
  private adjust(queue: QueueCache): void {
    if (this.queues.get(queue.prefix) !== queue) return;
    if (queue.idleReports > IDLE_REPORTS) return this.drop(queue);
    if (queue.isUnblocked) return this.replace(queue, undefined);
    const blocker = queue.findBlocker();
    if (blocker !== undefined) this.replace(queue, blocker);
  }

  /** Begins again with a new watch and a new read, of one entry or of the whole queue. */
  private replace(queue: QueueCache, blocker: Entry | undefined): void {
    this.drop(queue);
    if (queue.places.size === 0) return;
    const next = new QueueCache(queue.prefix, blocker);
    for (const place of queue.places) next.add(place);
    queue.places.clear();
    this.queues.set(next.prefix, next);
    this.request(next);
  }

  /**
   * Asks for a watch from the current revision on. We could ask for the revision of our entry instead, but etcd serves
   * a watch that begins in the past only every 100 ms.
   */
  private request(queue: QueueCache): void {
    queue.watchId = undefined;
    const value = watchCreateRequest.create(queue.range);
    this.watching?.requested.set(this.watching.nextId++, queue);
    this.watching?.stream.send({ requestUnion: { type: "createRequest", value } });
  }

  /**
   * Stops watching a queue. If the server has yet to confirm the watch, {@link follow} calls this again when it does.
   */
  private drop(queue: QueueCache): void {
    const { prefix, watchId } = queue;
    if (this.queues.get(prefix) === queue) this.queues.delete(prefix);
    if (watchId === undefined || this.watching?.byWatchId.delete(watchId) !== true) return;
    this.watching.stream.send({ requestUnion: { type: "cancelRequest", value: { watchId } } });
  }

  private async load(queue: QueueCache, { stream }: WatchStream): Promise<void> {
    try {
      await queue.load(() => this.endpoints.call(RANGE, { ...queue.range, keysOnly: true }, { isBackground: true }));
      this.adjust(queue);
    } catch (error) {
      this.fail(queue, error);
      if (hasCode(error, "unavailable")) stream.cancel();
    }
  }

  /**
   * Handles the error of a read or a stream. During an outage, it is up to the lease to decide when a lock is lost.
   * After a refusal the places are lost, because we could no longer notice that their entries were deleted. A later
   * place begins a new watch.
   */
  private fail(queue: QueueCache, error: unknown): void {
    if (!(error instanceof QuorateError)) throw error;
    if (error.code !== "refused") return;
    this.drop(queue);
    for (const place of queue.places) place.lose();
    queue.places.clear();
  }
}
