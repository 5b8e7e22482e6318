/**
 * A model to check: a few nodes of a protocol, the network, the possible faults and their maximum numbers, and the
 * invariants.
 *
 * Time is abstracted: a timer may fire at any moment after it was set, independent of its delay. Everything that
 * would make the state space infinite has a budget or a bound, and the verdict lists the bounds that were reached.
 */

import type { Invariant, NodeId, Process, RequestId, Vocabulary } from "@quorate/kernel";

import type { ActionFormat, Envelope } from "./action.ts";

/**
 * The behaviour of the network (K3). Any message may be delayed without a limit, which includes its loss; only
 * ordered links need a budget for losses.
 *
 * - `bag`: unordered, each message is delivered at most once, unless the budget allows duplicates.
 * - `merging`: a bag in which a message equal to one in flight has no effect. Keeps the number of repeated messages
 *   finite.
 * - `persistent`: a set from which messages are never removed, so every message may arrive any number of times. The
 *   strongest adversary.
 * - `ordered`: first in, first out between each pair of nodes.
 */
export type Network = "bag" | "merging" | "persistent" | "ordered";

/** The maximum number of each kind of event in one run. Omitted ones never happen. */
export interface Budgets {
  /** Crashes, with every possible suffix of lost records. */
  readonly crashes?: number;
  /** Lost messages. Only useful for ordered links, since elsewhere a loss equals a long delay. */
  readonly drops?: number;
  /** Messages that are delivered but stay in the network. */
  readonly duplicates?: number;
  /** Expired timers; default: unlimited. */
  readonly timeouts?: number;
  /** Expired timers by name. */
  readonly timeoutsOf?: Readonly<Record<string, number>>;
  /** Hints that a peer is unreachable (`onUnreachable`). */
  readonly hints?: number;
  /** Steps of the common clock, each of {@link Model.tickMs}. */
  readonly ticks?: number;
  /**
   * Maximum number of messages in flight. Any message may then be lost at any time. Steps that would exceed it are
   * not explored, so this is a bound, not a budget.
   */
  readonly inFlight?: number;
}

export type Disk = "instant" | "asynchronous";

/** A request that a node may receive once, at any time after the earlier ones in the list for the same node. */
export interface Ask<V extends Vocabulary, P> {
  readonly node: NodeId;
  readonly request: V["Request"];
  /** Excludes states in which the request would only be rejected. */
  when?(process: P): boolean;
}

/** A node as invariants see it. */
export interface NodeView<P> {
  readonly id: NodeId;
  /** Undefined while the node is down. */
  readonly process: P | undefined;
  /** The process as recovered from this node's disk. */
  readonly recovered: P;
}

/** A state of the cluster as invariants see it. Valid during one call. */
export interface View<V extends Vocabulary, P, H> {
  readonly nodes: readonly NodeView<P>[];
  readonly history: H;
  /** Messages in flight, created on demand. */
  readonly messages: () => readonly Envelope<V>[];
}

/** An effect or event of a node, for history variables. */
export type HistoryEvent<V extends Vocabulary, P> =
  | { readonly type: "request"; readonly id: RequestId; readonly request: V["Request"] }
  | { readonly type: "reply"; readonly id: RequestId; readonly response: V["Response"] }
  | { readonly type: "output"; readonly value: V["Output"] }
  /** The last event of every step: the node's state, and whether it has restarted in this step. */
  | {
      readonly type: "step";
      readonly process: P;
      readonly recovered: P;
      readonly restarted: boolean;
      /** The messages of this step that enter the network. Empty unless an invariant checks messages. */
      readonly sent: readonly V["Message"][];
    };

/**
 * A history variable (Abadi & Lamport 1991): data about the run so far. It is a part of the state, so it should
 * contain only what its invariant needs. Values are immutable plain data.
 */
export interface History<V extends Vocabulary, P, H> {
  readonly initial: H;
  after(history: H, node: NodeId, event: HistoryEvent<V, P>): H;
  /** Returns the name of the invariant that the run has violated. Depends only on the history. */
  broken?(history: H): string | undefined;
}

/**
 * Symmetric nodes: exchanging them changes only names. Only allowed if neither the protocol nor an invariant depends
 * on the order of ids, and requests treat the nodes alike. In states, messages, timers and the history, the name of
 * such a node must be a separate text, or be delimited by colons (`doubt:a`).
 */
export interface Symmetry {
  readonly nodes: readonly NodeId[];
  /** Fields of processes that contain all these nodes, such as the list of members, and need no renaming. */
  readonly alike?: readonly string[];
}

export interface Model<V extends Vocabulary, P extends Process<V>, H = undefined> {
  readonly nodes: readonly NodeId[];
  /** Creates the process of a node with an empty disk. */
  create(node: NodeId): P & Process<V>;
  readonly network: Network;
  /** Formats messages and requests in counterexamples; default: as plain data. */
  readonly format?: ActionFormat<V>;
  readonly asks?: readonly Ask<V, P>[];
  readonly budgets?: Budgets;
  /** Messages that never arrive, for a model of only a part of a protocol. */
  loses?(envelope: Envelope<V>): boolean;
  /**
   * `instant`: records are durable at the end of the step. `asynchronous`: any prefix of the pending records may
   * become durable at any later time. Default: `asynchronous`.
   */
  readonly disk?: Disk | ((node: NodeId) => Disk);
  /**
   * `atOnce`: a crashed node restarts in the same step. This covers all cases in which crashed nodes restart, since
   * being down equals a long delay. `later`: crash and restart are steps of their own. `never`: a crashed node stays
   * down. Default: `atOnce`.
   */
  readonly restarts?: "atOnce" | "later" | "never";
  /**
   * A timer fires only when no message is in flight, and messages of a crashed node may be lost. So a timeout means that
   * the other node has crashed. By default a timer fires at any moment.
   */
  readonly synchronous?: boolean;
  /** Duration of a tick in milliseconds. */
  readonly tickMs?: number;
  /** Returns the name of the bound that a process exceeds. Steps into such a state are not explored. */
  beyond?(process: P, node: NodeId): string | undefined;
  /** Checked after every step, and on the recovered state of each disk. */
  readonly invariants?: readonly Invariant<P>[];
  readonly history?: History<V, P, H>;
  /** Returns the name of the invariant that a state violates. */
  always?(view: View<V, P, H>): string | undefined;
  /** Returns the name of the invariant that a final state violates. */
  atEnd?(view: View<V, P, H>): string | undefined;
  /** States that the search must reach; otherwise the model checks less than intended. */
  readonly sometimes?: Readonly<Record<string, (view: View<V, P, H>) => boolean>>;
  /** Returns the mark for a note. Every mark in {@link marks} must be reached. */
  markOf?(note: V["Note"], node: NodeId): string | undefined;
  readonly marks?: readonly string[];
  readonly symmetry?: Symmetry;
}
