/**
 * Decides which node to ask for missing blocks. Only one request is awaited at a time, so a block usually arrives only
 * once.
 *
 * A node may announce blocks and then withhold them. If its answer is late or contains nothing new, it counts as _slow_
 * until it delivers a new block. A slow node is asked last, and its answer is not awaited. It can therefore delay this
 * node only once, not for every block.
 */

import type { NodeId } from "@quorate/kernel";

import type { BlockId } from "./block.ts";

/** A block that another node has. */
interface Offer extends BlockId {
  /**
   * The height at which the next fetch should start. It is only set if an earlier answer from the same node has shown
   * where to continue.
   */
  readonly from?: number;
}

interface Source {
  offer: Offer | undefined;
  /** When the node was sent its unanswered request; undefined if none is pending. */
  askedAt: number | undefined;
  isSlow: boolean;
}

const SOURCES_MAX = 256;

export class BlockSources {
  /** The nodes that have offered blocks, ordered by their latest offer, oldest first. */
  private readonly sources: Map<NodeId, Source> = new Map();
  /** The node whose answer is awaited. No other node is asked until it has answered or is marked as slow. */
  private awaited: NodeId | undefined;
  /** Time after which a node that has not answered may be asked again. */
  private readonly retryMs: number;

  constructor(retryMs: number) {
    this.retryMs = retryMs;
  }

  /**
   * Records that a node has announced a block. This replaces the node's previous announcement, unless this node is in
   * the middle of fetching several batches from it.
   */
  add(node: NodeId, offer: Offer): void {
    const source = this.sources.get(node) ?? { offer, askedAt: undefined, isSlow: false };
    if (source.offer?.from === undefined) source.offer = offer;
    this.sources.delete(node);
    this.sources.set(node, source);
    const [oldest] = this.sources.keys();
    if (this.sources.size > SOURCES_MAX) this.sources.delete(oldest!);
  }

  /**
   * Picks the announced block to fetch next, if there is one, and removes it. If the result's `isAwaited` is true, the
   * caller must set a timeout that calls {@link expire}.
   */
  take(
    now: number,
    isMissing: (offer: Offer) => boolean,
  ): { readonly node: NodeId; readonly offer: Offer; readonly isAwaited: boolean } | undefined {
    if (this.awaited !== undefined) return undefined;
    const ready = [...this.sources].filter(([, source]) => {
      if (source.offer !== undefined && !isMissing(source.offer)) source.offer = undefined;
      return source.offer !== undefined && now >= (source.askedAt ?? -Infinity) + this.retryMs;
    });
    const [best] = ready.toSorted(([, a], [, b]) => rankOf(a) - rankOf(b));
    if (best === undefined) return undefined;
    const [node, source] = best;
    const offer = source.offer!;
    source.offer = undefined;
    source.askedAt = now;
    if (!source.isSlow) this.awaited = node;
    return { node, offer, isAwaited: !source.isSlow };
  }

  isAsked(node: NodeId): boolean {
    return this.sources.get(node)?.askedAt !== undefined;
  }

  /**
   * Records that a node has answered.
   * @param hasNews - Whether the answer had a block that this node lacked.
   */
  answered(node: NodeId, hasNews: boolean): void {
    if (this.awaited === node) this.awaited = undefined;
    const source = this.sources.get(node)!;
    source.askedAt = undefined;
    source.isSlow = !hasNews;
  }

  /** Stops waiting for a late answer and marks its node as slow. The answer is still accepted if it arrives. */
  expire(): void {
    const source = this.awaited === undefined ? undefined : this.sources.get(this.awaited);
    if (source !== undefined) source.isSlow = true;
    this.awaited = undefined;
  }
}

/**
 * Ranks a node that has announced blocks; the lowest rank is asked first. Slow nodes come last. Continuing a fetch goes
 * before starting a new one.
 */
function rankOf({ isSlow, offer }: Source): number {
  return (isSlow ? 2 : 0) + (offer?.from === undefined ? 1 : 0);
}
