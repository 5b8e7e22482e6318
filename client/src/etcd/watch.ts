/**
 * Changes of keys, in order and each once, also while connections break and servers restart. If changes may have been
 * missed, because their history was removed meanwhile, the watch ends with an error.
 *
 * Two properties of etcd matter here. The header of a response can be ahead of its events, so only events and progress
 * notifications move the position. And a watch that begins at the compacted revision silently omits the deletions of that
 * revision, so a watch is resumed one revision earlier, and what it repeats is dropped.
 */

import { QuorateError } from "@quorate/calls";
import {
  type EventMessage,
  METHODS,
  watchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "@quorate/etcd/wire";

import { type Keys, textOf } from "../keys.ts";
import type { Batch, Change, FollowOptions } from "../service.ts";
import type { Endpoints, OpenStream } from "./endpoints.ts";
import { type KeyRange, rangeOf } from "./messages.ts";

/** A {@link Batch} as etcd sends it. */
export interface EventBatch {
  readonly revision: number;
  readonly events: readonly EventMessage[];
}

const PUT = 0;

/**
 * Reports the changes of a range until `signal` aborts. The first batch confirms that the watch has begun.
 * @throws QuorateError `compacted` if changes may have been missed, or `unavailable` if it cannot begin
 */
export async function* follow(
  endpoints: Endpoints,
  keys: Keys,
  options: FollowOptions,
): AsyncGenerator<Batch, void, undefined> {
  for await (const { revision, events } of followEvents(endpoints, keys, options)) {
    yield { revision, changes: events.map(changeOf) };
  }
}

/** As {@link follow}, with all fields of etcd's events. */
export async function* followEvents(
  endpoints: Endpoints,
  keys: Keys,
  { after, signal, isBackground = false }: FollowOptions,
): AsyncGenerator<EventBatch, void, undefined> {
  const position = new Position(after);
  const backoff = endpoints.backoff();
  // Once the watch has begun, it is resumed without a limit.
  let beginBy = performance.now() + endpoints.timeoutMs;
  // A function, since the compiler takes the property for constant.
  const isOver = (): boolean => signal.aborted;
  while (!isOver()) {
    const options = { signal, isBackground, timeoutMs: beginBy - performance.now() };
    const stream = await unlessAborted(signal, endpoints.stream(METHODS.watch, options));
    if (stream === undefined || isOver()) return stream?.cancel();
    signal.addEventListener("abort", stream.cancel, { once: true });
    let hasOldToken = false;
    try {
      create(stream, rangeOf(keys), position.start);
      for await (const response of stream.responses) {
        if (response.canceled) {
          hasOldToken = endpoints.isPassing({
            code: 0,
            message: response.cancelReason,
            isUnknown: false,
          });
          // The next connection has a new one.
          if (hasOldToken) break;
          throw canceled(response);
        }
        beginBy = Number.POSITIVE_INFINITY;
        backoff.reset();
        yield position.advance(response);
      }
    } finally {
      signal.removeEventListener("abort", stream.cancel);
      stream.cancel();
    }
    const status = await stream.ended;
    if (isOver()) return;
    const isRefused = !hasOldToken && status.code !== 0 && !endpoints.isPassing(status);
    if (isRefused || performance.now() > beginBy) throw endpoints.failure(status, false);
    stream.leave();
    await backoff.wait(options);
  }
}

/** Undefined if the promise fails after the signal has aborted. */
async function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T | undefined> {
  try {
    return await promise;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** The revision up to which all changes were reported. */
class Position {
  /** The first revision that was not reported; 0 for the one after the current revision. */
  private next: number;
  /** Of the cluster that counts these revisions. */
  private clusterId: string | undefined;

  constructor(after: number | undefined) {
    this.next = after === undefined ? 0 : after + 1;
  }

  /** The revision at which a stream has to begin. */
  get start(): number {
    return this.next === 0 ? 0 : Math.max(1, this.next - 1);
  }

  /** @throws QuorateError `compacted` if another cluster answers: its revisions stand for other changes */
  advance({ header, created, events }: WatchResponse): EventBatch {
    const id = header?.clusterId;
    this.clusterId ??= id;
    if (id !== undefined && id !== this.clusterId) {
      throw new QuorateError(
        "compacted",
        "the cluster was replaced, as after a restore: read the keys again",
      );
    }
    const { next } = this;
    const changes = events.filter(({ kv }) => kv !== undefined && kv.modRevision >= next);
    for (const { kv } of changes) this.next = Math.max(this.next, kv!.modRevision + 1);
    // A new watch begins after the revision of its confirmation. Later, a response without events reports progress.
    if (events.length === 0 && (!created || next === 0)) {
      this.next = Math.max(this.next, (header?.revision ?? 0) + 1);
    }
    return { revision: this.next - 1, events: changes };
  }
}

function create(
  stream: OpenStream<WatchRequest, WatchResponse>,
  range: KeyRange,
  startRevision: number,
): void {
  const value = watchCreateRequest.create({ ...range, startRevision, progressNotify: true });
  stream.send({ requestUnion: { type: "createRequest", value } });
}

function canceled({ compactRevision, cancelReason }: WatchResponse): QuorateError {
  return compactRevision > 0
    ? new QuorateError(
        "compacted",
        `changes before revision ${compactRevision} have been compacted: read the keys again`,
      )
    : new QuorateError("refused", `the watch was canceled: ${cancelReason}`);
}

function changeOf({ type, kv }: EventMessage): Change {
  const { key, value, modRevision: revision } = kv!;
  const isPut = type === PUT;
  return {
    key: textOf(key),
    value: isPut ? textOf(value) : undefined,
    bytes: isPut ? value : undefined,
    revision,
  };
}
