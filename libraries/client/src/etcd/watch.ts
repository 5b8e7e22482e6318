/**
 * A watch that delivers each change once and in order, even when connections break and servers restart. If it may have
 * missed changes, because the history was compacted or the cluster was restored, it fails with an error.
 *
 * Two properties of etcd matter here. First, a response's header can be ahead of its events, so only events and
 * progress notifications advance our position. Second, a watch that starts exactly at the compacted revision silently
 * omits that revision's deletions. We therefore resume one revision earlier and drop the duplicates.
 */

import { QuorateError, requestMs } from "@quorate/calls";
import {
  type EventMessage,
  METHODS,
  watchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "@quorate/etcd/wire";

import { type Keys, textOf } from "../keys.ts";
import type { Batch, Change, FollowOptions } from "../backend.ts";
import type { Endpoints, OpenStream } from "./endpoints.ts";
import { type KeyRange, rangeOf } from "./messages.ts";
import { agree, type KeySample, PUT, readSample, restored, sampleOf } from "./restore-check.ts";

/** A {@link Batch} as etcd sends it. */
export interface EventBatch {
  readonly revision: number;
  readonly events: readonly EventMessage[];
}

interface EtcdFollowOptions extends FollowOptions {
  /**
   * If true, the watch fails with `compacted` when its stream breaks, instead of resuming. This suits callers that can
   * simply read the keys again, because a fresh read is correct even if the cluster was restored. Default false.
   */
  readonly isSingleStream?: boolean;
  /**
   * Whether `after` may be a revision that the cluster has not reached yet. By default, such a revision is taken to
   * mean that the cluster was restored.
   */
  readonly allowsFuture?: boolean;
}

/**
 * Reports the changes of a range until `signal` aborts. The first batch confirms that the watch has begun.
 * @throws QuorateError `compacted` if changes may have been missed, or `unavailable` if it cannot begin
 */
export async function* follow(
  endpoints: Endpoints,
  keys: Keys,
  options: EtcdFollowOptions,
): AsyncGenerator<Batch, void, undefined> {
  for await (const { revision, events } of followEvents(endpoints, keys, options)) {
    yield { revision, changes: events.map(changeOf) };
  }
}

/** As {@link follow}, with all fields of etcd's events. */
export async function* followEvents(
  endpoints: Endpoints,
  keys: Keys,
  followOptions: EtcdFollowOptions,
): AsyncGenerator<EventBatch, void, undefined> {
  const { signal, isBackground = false, isSingleStream = false } = followOptions;
  const position = new Position(endpoints, rangeOf(keys), followOptions);
  const backoff = endpoints.backoff();
  // The deadline applies only to starting the watch. Once it has started, we keep resuming it forever.
  let { limit } = followOptions;
  let beginBy = performance.now() + requestMs(endpoints.timeoutMs, limit);
  // This is a function because TypeScript would otherwise narrow `signal.aborted` to a constant.
  const isOver = (): boolean => signal.aborted;
  while (!isOver()) {
    const options = { signal, isBackground, timeoutMs: beginBy - performance.now() };
    const stream = await unlessAborted(signal, endpoints.stream(METHODS.watch, options, limit));
    if (stream === undefined || isOver()) return stream?.cancel();
    signal.addEventListener("abort", stream.cancel, { once: true });
    /** The error that made us abandon this stream, if a new stream may work. */
    let givenUp: QuorateError | undefined;
    try {
      create(stream, rangeOf(keys), position.start);
      for await (const response of stream.responses) {
        if (response.canceled) throw canceled(endpoints, response);
        const batch = position.advance(response);
        if (response.created) await position.check(response);
        [beginBy, limit] = [Number.POSITIVE_INFINITY, undefined];
        backoff.reset();
        yield batch;
      }
    } catch (error) {
      if (isOver()) return;
      if (!(error instanceof QuorateError && error.code === "unavailable")) throw error;
      givenUp = error;
    } finally {
      signal.removeEventListener("abort", stream.cancel);
      stream.cancel();
    }
    const status = await stream.ended;
    if (isOver()) return;
    const isRefused = givenUp === undefined && status.code !== 0 && !endpoints.meaningOf(status).isTransient;
    if (isRefused || performance.now() > beginBy) throw givenUp ?? endpoints.failure(status, false);
    stream.leave();
    await backoff.wait(options);
    if (isSingleStream && !isOver()) throw new QuorateError("compacted", "the stream has broken");
  }
}

/** Awaits the promise, but returns undefined instead of throwing if the signal has aborted. */
async function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T | undefined> {
  try {
    return await promise;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** Tracks the revision up to which the watch has reported all changes. */
class Position {
  /**
   * The first revision that has not been reported yet. 0 means whichever revision follows the cluster's current one.
   */
  private next: number;
  /** The id of the cluster that these revisions belong to. */
  private clusterId: string | undefined;
  /**
   * The remembered state of one key, used to detect a restored cluster. It is undefined until the watch has begun, and
   * while it waits for a future revision.
   */
  private sample: KeySample | undefined;
  private readonly endpoints: Endpoints;
  private readonly range: KeyRange;
  private readonly options: EtcdFollowOptions;

  constructor(endpoints: Endpoints, range: KeyRange, options: EtcdFollowOptions) {
    this.endpoints = endpoints;
    this.range = range;
    this.options = options;
    this.next = options.after === undefined ? 0 : options.after + 1;
  }

  /** The revision at which a stream has to begin. */
  get start(): number {
    return this.next === 0 ? 0 : Math.max(1, this.next - 1);
  }

  /**
   * Records that the watch has reached this response, and returns those of its events that have not been reported
   * before.
   * @throws QuorateError `compacted` if the response comes from a different cluster, where the same revision numbers
   *   stand for other changes.
   */
  advance({ header, created, events }: WatchResponse): EventBatch {
    // etcd's proxy names no cluster when it confirms a watch that it has merged with another.
    const id = header?.clusterId === "" ? undefined : header?.clusterId;
    this.clusterId ??= id;
    if (id !== undefined && id !== this.clusterId) throw restored();
    const { next } = this;
    const changes = events.filter(({ kv }) => kv !== undefined && kv.modRevision >= next);
    for (const { kv } of changes) this.next = Math.max(this.next, kv!.modRevision + 1);
    if (changes.length > 0) this.sample = sampleOf(changes.at(-1)!);
    // A response without events is a progress notification, or the confirmation of the watch. A confirmation sets the
    // position only if the watch had no start revision.
    if (events.length === 0 && (!created || next === 0)) {
      this.next = Math.max(this.next, (header?.revision ?? 0) + 1);
    }
    return { revision: this.next - 1, events: changes };
  }

  /**
   * Checks that a new stream continues the history that was reported so far.
   * @throws QuorateError `compacted` if it does not, or `unavailable` if no node can tell
   */
  async check({ header }: WatchResponse): Promise<void> {
    const { sample, options } = this;
    const revision = this.next - 1;
    if (options.isSingleStream === true) {
      // Assume that the cluster was restored if its revision is below the one that the caller has just read. A lagging
      // member can cause a false alarm, but that is rare and only costs another read. `start - 1` is accepted because
      // Quorate's server confirms a watch with that revision.
      if (header !== undefined && header.revision < this.start - 1) throw restored();
      return;
    }
    if (revision < 1) return;
    const { signal, isBackground = false } = options;
    const found = await readSample(this.endpoints, sample?.range ?? this.range, revision, { signal, isBackground });
    // The revision at which we remembered a key has been compacted, so we cannot read that key again to check for a
    // restore. If the compaction also removed changes that we need, the stream itself will fail.
    if (found === "compacted") return;
    if (found === "future" && sample === undefined && options.allowsFuture === true) return;
    if (found === "future" || (sample !== undefined && !agree(sample, found))) throw restored();
    this.sample = found;
  }
}

function create(stream: OpenStream<WatchRequest, WatchResponse>, range: KeyRange, startRevision: number): void {
  const value = watchCreateRequest.create({ ...range, startRevision, progressNotify: true });
  stream.send({ requestUnion: { type: "createRequest", value } });
}

/**
 * Converts the server's cancellation of a watch into an error. The code is `unavailable` if a new connection, which
 * logs in again, can help.
 */
function canceled(endpoints: Endpoints, response: WatchResponse): QuorateError {
  const { compactRevision, cancelReason } = response;
  if (compactRevision > 0) {
    return new QuorateError(
      "compacted",
      `changes before revision ${compactRevision} have been compacted: read the keys again`,
    );
  }
  return endpoints.failure({ code: 0, message: cancelReason, isUnknown: false }, false, "the watch was canceled: ");
}

function changeOf({ type, kv }: EventMessage): Change {
  const { key, value, modRevision: revision } = kv!;
  const isPut = type === PUT;
  return { key: textOf(key), value: isPut ? textOf(value) : undefined, bytes: isPut ? value : undefined, revision };
}
