/**
 * A simulated watch client. After losing its connection, it resumes after the last revision that any response has
 * named, even a confirmation or a progress notification. So if a response names a revision before all events up to it
 * were sent, the client misses events.
 */

import type { Random } from "@quorate/kernel";

import { METHODS, watchCreateRequest, type WatchRequest, type WatchResponse } from "../wire/methods.ts";
import type { ClientCall } from "./channel.ts";
import type { ClientParts } from "./kv-client.ts";
import { type Pair, pairOf, pairsText } from "./model.ts";
import { rangeOf } from "./requests.ts";

interface Watch {
  readonly key: string;
  /**
   * The first revision that the client has not received. For a watch that starts at the current revision, it is 0 until
   * the server confirms the watch.
   */
  next: number;
  fragments: Pair[];
  /** Whether the node has reported that the watch is up to date. */
  isSynced: boolean;
}

const PROGRESS: WatchRequest = { requestUnion: { type: "progressRequest", value: {} } };

export class WatchClient {
  private readonly parts: ClientParts;
  /** The client's watches. A watch's id is its index plus 1. */
  private readonly watches: readonly Watch[];
  private readonly confirmed = new Set<Watch>();
  private stream: ClientCall<WatchRequest> | undefined;
  /**
   * Whether it is acceptable for a watch to fall behind after it was up to date. That is the case once the stream has
   * been paused, or its node has installed a snapshot.
   */
  private mayLag = false;

  constructor(parts: ClientParts, keys: readonly string[]) {
    this.parts = parts;
    this.watches = keys.map((key) => ({ key, next: 0, fragments: [], isSynced: false }));
  }

  operate(random: Random): void {
    const stream = this.open();
    if (!random.chance(1, 10)) return stream.send(PROGRESS);
    this.mayLag = true;
    stream.signal("pause");
    this.parts.run.after(random.below(1000), () => stream.signal("resume"));
  }

  /** Opens the stream unless it is open. */
  open(): ClientCall<WatchRequest> {
    if (this.stream !== undefined) return this.stream;
    this.mayLag = false;
    this.confirmed.clear();
    const onEnd = (): void => void (this.stream = undefined);
    this.stream = this.parts.channel.call(METHODS.watch, {}, (each) => this.onResponse(each), onEnd);
    for (const watch of this.watches) this.create(watch);
    this.stream.send(PROGRESS);
    return this.stream;
  }

  /** Records that the stream's node has installed a snapshot, after which watches may fall behind. */
  onSnapshot(): void {
    this.mayLag = true;
  }

  /**
   * Checks that every watch has reached `revision`, through events or a progress notification. Returns a description of
   * a watch that has not, or undefined.
   */
  missing(revision: number): string | undefined {
    const late = this.watches.find(({ next }) => next <= revision);
    if (late !== undefined) this.open().send(PROGRESS);
    return late && `a watch of ${late.key} waits for revision ${late.next} of ${revision}`;
  }

  private create(watch: Watch): void {
    if (watch.next > 0) this.parts.run.mark("resumed");
    watch.fragments = [];
    watch.isSynced = watch.next === 0;
    const value = watchCreateRequest.create({
      ...rangeOf(watch.key),
      watchId: this.watches.indexOf(watch) + 1,
      startRevision: watch.next,
      progressNotify: true,
      fragment: true,
    });
    this.stream?.send({ requestUnion: { type: "createRequest", value } });
  }

  private onResponse(response: WatchResponse): void {
    const { revision } = response.header!;
    if (response.watchId === -1) {
      for (const watch of this.confirmed) {
        this.advance(watch, revision);
        watch.isSynced = true;
      }
      return;
    }
    const watch = this.watches[response.watchId - 1]!;
    if (response.canceled) return this.onCompacted(watch, response.compactRevision);
    this.confirmed.add(watch);
    watch.next ||= revision + 1;
    watch.fragments.push(...response.events.map(({ kv }) => pairOf(kv!)));
    if (response.fragment) this.parts.run.mark("fragment");
    else this.advance(watch, revision);
  }

  private advance(watch: Watch, revision: number): void {
    const actual = pairsText(watch.fragments.splice(0));
    const expected = pairsText(this.parts.history.changesOf(watch.key, watch.next, revision));
    if (actual !== expected) this.fail(watch, `reaches ${revision} with ${actual} instead of ${expected}`);
    watch.next = Math.max(watch.next, revision + 1);
  }

  private onCompacted(watch: Watch, revision: number): void {
    const { run, history } = this.parts;
    run.mark("compacted");
    const isGone = watch.next < revision && revision <= history.compacted;
    if (!isGone || (watch.isSynced && !this.mayLag)) {
      this.fail(watch, `has not fallen behind, but is cancelled by a compaction at ${revision}`);
    }
    this.confirmed.delete(watch);
    watch.next = revision;
    this.create(watch);
  }

  private fail({ key, next }: Watch, text: string): void {
    const { run, channel } = this.parts;
    run.violated("watches", `a watch of ${key} from revision ${next} on ${channel.node} ${text}`);
  }
}
