/**
 * Changes of keys, in order and each once, also while connections break and servers restart. If changes may have been
 * missed, because their history was removed meanwhile or the cluster was restored, the watch ends with an error.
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
import { agree, PUT, readWitness, restored, type Witness, witnessOf } from "./witness.ts";

/** A {@link Batch} as etcd sends it. */
export interface EventBatch {
  readonly revision: number;
  readonly events: readonly EventMessage[];
}

interface EtcdFollowOptions extends FollowOptions {
  /**
   * Whether the watch fails as `compacted` when its stream breaks, instead of resuming. This is for callers that can read
   * the keys again, which is right whatever has happened to the cluster meanwhile. Default false.
   */
  readonly isSingleStream?: boolean;
  /** Whether `after` may be a revision that the cluster has not reached. By default, that is taken for a restored cluster. */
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
  // Once the watch has begun, it is resumed without a limit.
  let beginBy = performance.now() + endpoints.timeoutMs;
  // A function, since the compiler takes the property for constant.
  const isOver = (): boolean => signal.aborted;
  while (!isOver()) {
    const options = { signal, isBackground, timeoutMs: beginBy - performance.now() };
    const stream = await unlessAborted(signal, endpoints.stream(METHODS.watch, options));
    if (stream === undefined || isOver()) return stream?.cancel();
    signal.addEventListener("abort", stream.cancel, { once: true });
    /** Why this client has given the stream up, although another one may work. */
    let givenUp: QuorateError | undefined;
    try {
      create(stream, rangeOf(keys), position.start);
      for await (const response of stream.responses) {
        if (response.canceled) throw canceled(endpoints, response);
        const batch = position.advance(response);
        if (response.created) await position.check(response);
        beginBy = Number.POSITIVE_INFINITY;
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
    const isRefused = givenUp === undefined && status.code !== 0 && !endpoints.isPassing(status);
    if (isRefused || performance.now() > beginBy) throw givenUp ?? endpoints.failure(status, false);
    stream.leave();
    await backoff.wait(options);
    if (isSingleStream && !isOver()) throw new QuorateError("compacted", "the stream has broken");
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
  /** Undefined until the watch has begun, and while it waits for a future revision. */
  private witness: Witness | undefined;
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

  /** @throws QuorateError `compacted` if another cluster answers: its revisions stand for other changes */
  advance({ header, created, events }: WatchResponse): EventBatch {
    const id = header?.clusterId;
    this.clusterId ??= id;
    if (id !== undefined && id !== this.clusterId) throw restored();
    const { next } = this;
    const changes = events.filter(({ kv }) => kv !== undefined && kv.modRevision >= next);
    for (const { kv } of changes) this.next = Math.max(this.next, kv!.modRevision + 1);
    if (changes.length > 0) this.witness = witnessOf(changes.at(-1)!);
    // A new watch begins after the revision of its confirmation. Later, a response without events reports progress.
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
    const { witness, options } = this;
    const revision = this.next - 1;
    if (options.isSingleStream === true) {
      // The caller has just read the keys, so this is rare, and it need not know whether the member only lags behind.
      // Our own server confirms a watch with the revision before its start.
      if (header !== undefined && header.revision < this.start - 1) throw restored();
      return;
    }
    if (revision < 1) return;
    const found = await readWitness(
      this.endpoints,
      witness?.range ?? this.range,
      revision,
      options,
    );
    // The stream itself fails if the compaction has removed changes that it needs.
    if (found === "compacted") return;
    if (found === "future" && witness === undefined && options.allowsFuture === true) return;
    if (found === "future" || (witness !== undefined && !agree(witness, found))) throw restored();
    this.witness = found;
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

/** The error is `unavailable` if a new connection can help, because it logs in again. */
function canceled(endpoints: Endpoints, response: WatchResponse): QuorateError {
  const { compactRevision, cancelReason } = response;
  if (compactRevision > 0) {
    return new QuorateError(
      "compacted",
      `changes before revision ${compactRevision} have been compacted: read the keys again`,
    );
  }
  const message = `the watch was canceled: ${cancelReason}`;
  return endpoints.failure({ code: 0, message, isUnknown: false }, false);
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
