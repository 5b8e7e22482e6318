/**
 * Decides which node to ask for missing blocks. Only one request is awaited at a time, so a block usually arrives only
 * once.
 *
 * A node may announce blocks and then withhold them. If its answer is late or contains nothing new, it counts as _slow_
 * until it delivers a new block. A slow node is asked last, and its answer is not awaited. It can therefore delay
 * this node only once, not for every block. An unknown node always counts as slow, because it can take a new name.
 *
 * The others take turns, so a node that hands out one block at a time cannot hold this one back. Only a node that has
 * just delivered a full batch is asked again at once.
 */

import type { NodeId } from "@quorate/kernel";

import type { BlockId } from "./block.ts";

/** A block that another node has. */
export interface Offer extends BlockId {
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
  /** Whether the node's last answer was a full batch of new blocks. */
  isStreaming: boolean;
  /** How many other nodes have been asked since this one made its offer. */
  passedOver: number;
}

/** The request to send next. */
interface NextFetch {
  readonly node: NodeId;
  readonly offer: Offer;
  readonly isAwaited: boolean;
  readonly isStreaming: boolean;
}

const SOURCES_MAX = 256;
/**
 * A slow node is asked after this many others at the latest. Neighbours that keep changing their names could otherwise
 * starve it.
 */
const PASSED_OVER_MAX = 8;

export class BlockSources {
  /** The nodes that have offered blocks. The one that has waited longest for its turn comes first. */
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
  add(node: NodeId, offer: Offer, isKnown: (node: NodeId) => boolean): void {
    const source = this.sources.get(node) ?? {
      offer,
      askedAt: undefined,
      isSlow: false,
      isStreaming: false,
      passedOver: 0,
    };
    if (source.offer === undefined) source.passedOver = 0;
    if (source.offer?.from === undefined) source.offer = offer;
    this.sources.set(node, source);
    if (this.sources.size <= SOURCES_MAX) return;
    this.sources.delete([...this.sources.keys()].find((each) => !isKnown(each)) ?? node);
  }

  /**
   * Picks the announced block to fetch next, if there is one, and removes it. If the result's `isAwaited` is true, the
   * caller must set a timeout that calls {@link expire}.
   * @param isKnown - Whether a node is a peer, a neighbour or a contact.
   */
  take(now: number, isMissing: (offer: Offer) => boolean, isKnown: (node: NodeId) => boolean): NextFetch | undefined {
    if (this.awaited !== undefined) return undefined;
    const ready = [...this.sources].filter(([, source]) => {
      if (source.offer !== undefined && !isMissing(source.offer)) source.offer = undefined;
      return source.offer !== undefined && now >= (source.askedAt ?? -Infinity) + this.retryMs;
    });
    const prompt = ready.filter(([node, { isSlow }]) => !isSlow && isKnown(node));
    const overdue = ready.find(([node, { passedOver }]) => passedOver >= PASSED_OVER_MAX && isKnown(node));
    const best = prompt.find(([, { isStreaming }]) => isStreaming) ?? overdue ?? prompt[0] ?? ready[0];
    if (best === undefined) return undefined;
    for (const [, other] of ready) other.passedOver++;
    const [node, source] = best;
    const offer = source.offer!;
    source.offer = undefined;
    source.askedAt = now;
    this.sources.delete(node);
    this.sources.set(node, source);
    const isAwaited = prompt.includes(best);
    if (isAwaited) this.awaited = node;
    return { node, offer, isAwaited, isStreaming: source.isStreaming };
  }

  isAsked(node: NodeId): boolean {
    return this.sources.get(node)?.askedAt !== undefined;
  }

  /**
   * Records that a node has answered.
   * @param newBlocks - How many of the answer's blocks this node lacked: none, some, or a whole batch.
   */
  answered(node: NodeId, newBlocks: "none" | "some" | "batch"): void {
    if (this.awaited === node) this.awaited = undefined;
    const source = this.sources.get(node);
    if (source === undefined) return;
    source.askedAt = undefined;
    source.isSlow = newBlocks === "none";
    source.isStreaming = newBlocks === "batch";
  }

  /** Stops waiting for a late answer and marks its node as slow. The answer is still accepted if it arrives. */
  expire(): void {
    const source = this.awaited === undefined ? undefined : this.sources.get(this.awaited);
    if (source !== undefined) source.isSlow = true;
    this.awaited = undefined;
  }
}
