/**
 * Decides which node is asked for missing blocks. One request is awaited at a time, so a block usually arrives once.
 *
 * A node may announce blocks and withhold them. If its answer is late or has nothing new, it is _slow_ until an answer has:
 * it is asked last, and its answer is not awaited. So it delays this node once, and not with each block.
 */

import type { NodeId } from "@quorate/kernel";

import type { BlockId } from "./block.ts";

/** A block that another node has. */
interface Offer extends BlockId {
  /** The height to ask from, if blocks of that node have shown it. */
  readonly from?: number;
}

interface Source {
  offer: Offer | undefined;
  /** Time of the request that it has not answered. */
  askedAt: number | undefined;
  isSlow: boolean;
}

const SOURCES_MAX = 256;

export class BlockSources {
  /** In the order of their offers. */
  private readonly sources: Map<NodeId, Source> = new Map();
  /** No other node is asked until this one has answered, or is slow. */
  private awaited: NodeId | undefined;
  /** Time after which a node that has not answered may be asked again. */
  private readonly retryMs: number;

  constructor(retryMs: number) {
    this.retryMs = retryMs;
  }

  /** Replaces the last offer of a node, unless that continues a search or a series of batches. */
  add(node: NodeId, offer: Offer): void {
    const source = this.sources.get(node) ?? { offer, askedAt: undefined, isSlow: false };
    if (source.offer?.from === undefined) source.offer = offer;
    this.sources.delete(node);
    this.sources.set(node, source);
    const [oldest] = this.sources.keys();
    if (this.sources.size > SOURCES_MAX) this.sources.delete(oldest!);
  }

  /** Removes and returns the offer to ask for now, if there is one. `isAwaited`: {@link expire} must follow. */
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

  /** @param hasNews - Whether the answer had a block that this node lacked. */
  answered(node: NodeId, hasNews: boolean): void {
    if (this.awaited === node) this.awaited = undefined;
    const source = this.sources.get(node)!;
    source.askedAt = undefined;
    source.isSlow = !hasNews;
  }

  /** The awaited answer is late. It is still accepted. */
  expire(): void {
    const source = this.awaited === undefined ? undefined : this.sources.get(this.awaited);
    if (source !== undefined) source.isSlow = true;
    this.awaited = undefined;
  }
}

/** The lowest is asked first. */
function rankOf({ isSlow, offer }: Source): number {
  return (isSlow ? 2 : 0) + (offer?.from === undefined ? 1 : 0);
}
