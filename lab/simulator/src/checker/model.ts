/**
 * A model to check: a few nodes of a protocol, the network, the possible faults and their maximum numbers, and the
 * invariants.
 *
 * Time is abstracted: a timer may fire at any moment after it was set, independent of its delay. Everything that
 * would make the state space infinite has a budget or a bound, and the verdict lists the bounds that were reached.
 */

import {
  checkOptionNames,
  type Invariant,
  type NodeId,
  type OptionNames,
  type Process,
  type RequestId,
  shownValue,
  type Vocabulary,
} from "@quorate/kernel";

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

/**
 * The maximum number of each kind of event in one run. If a budget is omitted, the event never happens. Only timeouts
 * are unlimited by default.
 */
export interface Budgets {
  /** Maximum number of crashes. For each crash, the checker tries every suffix of records that could be lost. */
  readonly crashes?: number;
  /**
   * Maximum number of lost messages. This is only useful for ordered links, because elsewhere a loss equals a long
   * delay.
   */
  readonly drops?: number;
  /** Maximum number of times that a message is delivered but also stays in the network. */
  readonly duplicates?: number;
  /** Maximum number of timers that fire. Default: unlimited. */
  readonly timeouts?: number;
  /** Maximum number of times that each named timer fires. */
  readonly timeoutsOf?: Readonly<Record<string, number>>;
  /** Maximum number of times that a node is told that a peer is unreachable (`onUnreachable`). */
  readonly hints?: number;
  /** Maximum number of times that the nodes' shared clock advances, each time by {@link Model.tickMs}. */
  readonly ticks?: number;
  /**
   * Maximum number of messages in flight. If it is set, any message may be lost at any time. Steps that would exceed
   * the maximum are not explored, so the search is no longer exhaustive.
   */
  readonly inFlight?: number;
}

export type Disk = "instant" | "asynchronous";

/**
 * A request that a node may receive once, at any time. Each node receives its requests in the order in which the model
 * lists them.
 */
export interface Ask<V extends Vocabulary, P> {
  readonly node: NodeId;
  readonly request: V["Request"];
  /**
   * The request is only sent in states for which this returns true. Use it to skip states in which the process would
   * just reject the request.
   */
  when?(process: P): boolean;
}

/** A node as invariants see it. */
export interface NodeView<P> {
  readonly id: NodeId;
  /** The running process, or `undefined` while the node is down. */
  readonly process: P | undefined;
  /** The process that a restart would recover from this node's disk. */
  readonly recovered: P;
}

/** A state of the cluster as invariants see it. The view is only valid during the call that receives it. */
export interface View<V extends Vocabulary, P, H> {
  readonly nodes: readonly NodeView<P>[];
  readonly history: H;
  /** Returns the messages in flight. The list is only built when it is needed. */
  readonly messages: () => readonly Envelope<V>[];
}

/** Something that a node received or did, as history variables see it. */
export type HistoryEvent<V extends Vocabulary, P> =
  | { readonly type: "request"; readonly id: RequestId; readonly request: V["Request"] }
  | { readonly type: "reply"; readonly id: RequestId; readonly response: V["Response"] }
  | { readonly type: "output"; readonly value: V["Output"] }
  /** Every step ends with this event. It reports the node's state, and whether the node has restarted in this step. */
  | {
      readonly type: "step";
      readonly process: P;
      readonly recovered: P;
      readonly restarted: boolean;
      /** The messages that this step put on the network. The list is empty unless some invariant checks messages. */
      readonly sent: readonly V["Message"][];
    };

/**
 * A history variable (Abadi & Lamport 1991): data about the run so far. It is a part of the state, so it should
 * contain only what its invariant needs. Values are immutable plain data.
 */
export interface History<V extends Vocabulary, P, H> {
  readonly initial: H;
  after(history: H, node: NodeId, event: HistoryEvent<V, P>): H;
  /** Returns the name of the invariant that the run has violated, if any. The result must depend on `history` alone. */
  broken?(history: H): string | undefined;
}

/**
 * Declares nodes as interchangeable, so that the checker visits only one of the states that differ just in these nodes'
 * names. This is only allowed if neither the protocol nor an invariant depends on the order of ids, and the requests
 * treat the nodes alike. In states, messages, timers and the history, such a node's name must be a whole string, or be
 * delimited by colons (`doubt:a`).
 */
export interface Symmetry {
  readonly nodes: readonly NodeId[];
  /**
   * Names of process fields that symmetry reduction can skip when it renames nodes. These fields contain all of the
   * symmetric nodes, as a member list does, so renaming would change nothing.
   */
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
  /** Returns true for messages that never arrive. Use it to model only a part of a protocol. */
  loses?(envelope: Envelope<V>): boolean;
  /**
   * `instant`: records are durable at the end of the step. `asynchronous`: any prefix of the pending records may
   * become durable at any later time. Default: `asynchronous`.
   */
  readonly disk?: Disk | ((node: NodeId) => Disk);
  /**
   * What happens after a crash. Default: `atOnce`.
   *
   * - `atOnce`: the node restarts in the same step. This covers all runs in which crashed nodes restart, because being
   *   down equals a long delay.
   * - `later`: the crash and the restart are separate steps.
   * - `never`: the node stays down.
   */
  readonly restarts?: "atOnce" | "later" | "never";
  /**
   * Assumes a synchronous network: a timer fires only when no message is in flight, and a crashed node's messages may
   * be lost. A timeout then means that the other node has crashed. By default a timer can fire at any moment.
   */
  readonly synchronous?: boolean;
  /** Duration of a tick in milliseconds. */
  readonly tickMs?: number;
  /**
   * Limits the search. If the process has exceeded a bound, returns that bound's name, and the checker does not explore
   * the state.
   */
  beyond?(process: P, node: NodeId): string | undefined;
  /**
   * The invariants to check after every step. They are also checked on the state that each node would recover from its
   * disk.
   */
  readonly invariants?: readonly Invariant<P>[];
  readonly history?: History<V, P, H>;
  /** Returns the name of the invariant that a state violates. */
  always?(view: View<V, P, H>): string | undefined;
  /** Checks a final state, in which no step is possible. Returns the name of the violated invariant, if any. */
  atEnd?(view: View<V, P, H>): string | undefined;
  /** Named conditions that some visited state must satisfy. If none does, the model checks less than intended. */
  readonly sometimes?: Readonly<Record<string, (view: View<V, P, H>) => boolean>>;
  /**
   * Maps a diagnostic event (note) of a process to the name of a coverage point. The search must reach every coverage
   * point in {@link marks}.
   */
  markOf?(note: V["Note"], node: NodeId): string | undefined;
  readonly marks?: readonly string[];
  readonly symmetry?: Symmetry;
}

const MODEL: OptionNames<Model<Vocabulary, never>> = {
  nodes: true,
  create: true,
  network: true,
  format: true,
  asks: true,
  budgets: true,
  loses: true,
  disk: true,
  restarts: true,
  synchronous: true,
  tickMs: true,
  beyond: true,
  invariants: true,
  history: true,
  always: true,
  atEnd: true,
  sometimes: true,
  markOf: true,
  marks: true,
  symmetry: true,
};
const BUDGETS: OptionNames<Budgets> = {
  crashes: true,
  drops: true,
  duplicates: true,
  timeouts: true,
  timeoutsOf: true,
  hints: true,
  ticks: true,
  inFlight: true,
};
const ASK: OptionNames<Ask<Vocabulary, never>> = { node: true, request: true, when: true };
const HISTORY: OptionNames<History<Vocabulary, never, never>> = { initial: true, after: true, broken: true };
const SYMMETRY: OptionNames<Symmetry> = { nodes: true, alike: true };
const NETWORKS: readonly Network[] = ["bag", "merging", "persistent", "ordered"];

/**
 * Rejects unknown properties, because a model with a misspelled `invariants` would check nothing and pass.
 * @throws TypeError or RangeError that names the property.
 */
export function checkModel<V extends Vocabulary, P extends Process<V>, H>(model: Model<V, P, H>): void {
  checkOptionNames(model, MODEL);
  const { network, budgets = {}, asks = [], history = {}, symmetry = {} } = model;
  checkOptionNames(budgets, BUDGETS, "budgets");
  checkOptionNames(history, HISTORY, "history");
  checkOptionNames(symmetry, SYMMETRY, "symmetry");
  for (const ask of asks) checkOptionNames(ask, ASK, "asks[]");
  if (!NETWORKS.includes(network)) {
    throw new RangeError(`network is ${shownValue(network)}, but must be one of: ${NETWORKS.join(", ")}`);
  }
}
