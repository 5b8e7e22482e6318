/** Messages of HyParView (Leitão, Pereira, Rodrigues 2007, algorithms 1 and 2). */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

export type ViewMessage =
  /** JOIN: sent by a new node to any member. */
  | { readonly type: "join" }
  /** FORWARDJOIN: `node` has joined. The message takes a random walk of `ttl` more hops to find it neighbours. */
  | { readonly type: "forwardJoin"; readonly node: NodeId; readonly ttl: number }
  /**
   * NEIGHBOR: asks the receiver to become a neighbour. An `urgent` (high-priority) request must be accepted; a node
   * sends one when it has no neighbours.
   */
  | { readonly type: "neighbour"; readonly urgent: boolean }
  | { readonly type: "neighbourReply"; readonly accepted: boolean }
  /** DISCONNECT: the sender has removed the receiver from its active view. */
  | { readonly type: "disconnect" }
  /**
   * SHUFFLE: carries a sample of the nodes that `origin` knows. The message takes a random walk, and the last node on
   * the walk replies with a sample of its own.
   */
  | { readonly type: "shuffle"; readonly origin: NodeId; readonly nodes: readonly NodeId[]; readonly ttl: number }
  | { readonly type: "shuffleReply"; readonly nodes: readonly NodeId[] }
  | { readonly type: "keepAlive" };

export type ViewTimer = "shuffle" | "keepAlive" | "refill";

/** Changes of the active view. */
type ViewOutput =
  | { readonly type: "neighbourUp"; readonly node: NodeId }
  | { readonly type: "neighbourDown"; readonly node: NodeId };

export type ViewVocabulary = VocabularyOf<{
  Message: ViewMessage;
  Timer: ViewTimer;
  Request: { readonly type: "join"; readonly contact: NodeId };
  Response: { readonly type: "done" };
  Output: ViewOutput;
}>;

export interface ViewConfig {
  /** Size of the active view: the fan-out of a broadcast plus one. */
  readonly activeMax: number;
  /** Size of the passive view. A larger one survives more simultaneous failures. */
  readonly passiveMax: number;
  /**
   * Length of the random walk that announces a new node (the paper's ARWL). When `passiveWalk` (PRWL) hops remain, the
   * current node adds the newcomer to its passive view.
   */
  readonly activeWalk: number;
  readonly passiveWalk: number;
  /**
   * Interval between shuffles. The next two fields say how many nodes from each view a shuffle carries (the paper's ka
   * and kp).
   */
  readonly shuffleMs: number;
  readonly shuffleActive: number;
  readonly shufflePassive: number;
  /** Interval between keep-alives. A neighbour counts as failed after three intervals without a message. */
  readonly keepAliveMs: number;
}

/** The paper's values for 10,000 nodes. */
export const VIEW_DEFAULTS: ViewConfig = Object.freeze({
  activeMax: 5,
  passiveMax: 30,
  activeWalk: 6,
  passiveWalk: 3,
  shuffleMs: 10_000,
  shuffleActive: 3,
  shufflePassive: 4,
  keepAliveMs: 1000,
});
