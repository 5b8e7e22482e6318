/**
 * A {@link Subject} describes a protocol to the lab, so that the lab can simulate and test it.
 *
 * The lab itself depends only on the kernel's contract. The subject adds everything else: how to create a cluster, the
 * clients' requests, the invariants, the condition for recovery after faults, the targets for injected faults, and the
 * planted bugs that the lab must find.
 *
 * Functions are declared as methods, so that TypeScript accepts subjects with different message types in one list
 * (`readonly Subject[]`).
 */

import type { Broken, Codec, Format, Invariant, NodeId, Position, Process, Random, Vocabulary } from "@quorate/kernel";

import type { Substitute } from "./simulator/disk.ts";

/** A protocol to test. Immutable and shared by all runs. */
export interface Subject<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /**
   * The protocol's name on the command line and in encoded runs, such as `raft`. It may contain letters, digits and
   * `-`.
   */
  readonly name: string;
  /**
   * Increase this version whenever a change to the protocol or the workload could change the result of a recorded run.
   */
  readonly version: number;
  /** A description of the protocol in one line, without a full stop. */
  readonly summary: string;
  /** Integer parameters of a run; `nodes` should be one of them. */
  readonly parameters: Parameters;
  /** Creates the invariants that the protocol's documentation lists. It is called once for each run. */
  invariants(): readonly Invariant<P>[];
  /** Coverage points: states and events that some run should reach. The lab reports those that no run has reached. */
  readonly marks: readonly Mark[];
  /** The known bugs that can be planted in the protocol, to test that the lab finds them. */
  readonly bugs: readonly Bug[];
  readonly format: Format<V, P>;

  /**
   * The codec of the protocol's messages. A Byzantine member's forged messages must pass through it. Without a codec,
   * the lab makes no member Byzantine.
   */
  readonly messages?: Codec<V["Message"]>;

  /**
   * Returns the placeholder that a process recovers in place of a corrupted record, or `undefined` if the record cannot
   * be lost. Without this method, records are never corrupted.
   */
  placeholderOf?(record: V["Record"]): Substitute<V["Record"]> | undefined;

  /**
   * Creates a cluster for one run. `settings` has valid values for all parameters. `bug` names one of {@link bugs} to
   * plant, if any.
   */
  open(settings: Settings, bug: string | undefined): Cluster<V, P>;
}

export type Parameters = { readonly [name: string]: Parameter };

export interface Parameter {
  readonly summary: string;
  readonly fallback: number;
  /** Minimum and maximum value. */
  readonly min: number;
  readonly max: number;
  /** If the user does not set this parameter, each seed picks one of these values. */
  readonly swarm?: readonly number[];
}

export type Settings = { readonly [parameter: string]: number };

/**
 * A coverage point: a situation that some run should reach, such as a leader that steps down with uncommitted entries.
 */
export interface Mark {
  readonly name: string;
  readonly text: string;
}

/** A bug that can be planted in the production class. */
export interface Bug {
  /**
   * A short and stable name for the bug, such as `campaigns-before-durable`. If the bug comes from a known failure
   * scenario with an id, use that id.
   */
  readonly name: string;
  /** The rule that the bug violates, in words and with its source. */
  readonly sentence: string;
  /**
   * The invariants that the bug is expected to break. A run must report one of them. Besides numbered invariants, you
   * can name `stops` (a process threw some other error), `livelock` and `liveness`.
   */
  readonly breaks: readonly string[];
  /** Parameters that are necessary for the bug to have an effect. */
  readonly settings?: Settings;
  /** The scenarios in which to search for the bug, the most promising first. */
  readonly scenarios: readonly string[];
}

/**
 * The faults that the protocol tolerates. The lab injects only these, because a failure under other faults would not
 * prove a bug.
 */
export interface Tolerance {
  /** Number of nodes that may fail permanently while the others still serve. */
  readonly lost: number;
  /** Maximum difference between clock rates, in parts per thousand. */
  readonly driftPermille: number;
  /** Whether clocks may jump forward. */
  readonly clockSteps: boolean;
  /** Whether a node may restart under the same name with an empty disk. */
  readonly wipe: boolean;
}

/** The cluster of one run, before its start. */
export interface Cluster<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  readonly nodes: readonly NodeId[];
  readonly tolerates: Tolerance;
  /** Number of software releases that {@link create} supports; 1 without upgrades. */
  readonly releases: number;
  /**
   * How long the remaining nodes may take to converge and serve requests once the faults have ended, in milliseconds.
   */
  readonly recoveryMs: number;
  /**
   * Plants a bug in the driver: nodes accept messages from a node whose disk was rolled back, although kernel rule K21
   * forbids that.
   */
  readonly acceptsOldCopies?: boolean;
  /** Creates a node's process at each of its starts. `release` is the software release, counted from 0. */
  create(node: NodeId, release: number): P;
  /** Creates the workload of the run. Called once, before the nodes start. */
  workload(simulation: RunView<V, P>): Workload<V, P>;
}

/** The methods through which a workload observes and drives its simulation. */
export interface RunView<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /** Milliseconds since the start of the run, independent of the nodes' clocks. */
  readonly now: number;
  /** The process on a node, or `undefined` while it is down. */
  process(node: NodeId): P | undefined;
  /** Returns whether a node's disk was rolled back to an older copy. */
  isRestored(node: NodeId): boolean;
  /** Sends a request to a node, as the application on that node would. It is not counted as a client's operation. */
  request(node: NodeId, request: V["Request"]): void;
  /**
   * Calls `task` after `ms` virtual milliseconds, between the steps of nodes. Returns a function that cancels the task.
   */
  after(ms: number, task: () => void): () => void;
  /** Reports an operation's outcome. Only a workload that runs its own clients needs this. */
  settle(settled: Settled): void;
  /** Whether {@link Workload.history} will be called. Recording takes time and memory. */
  readonly wantsHistory: boolean;
  /** Records that the run has reached the coverage point ({@link Mark}) with this name. */
  mark(name: string): void;
}

/** The outcome of an operation. */
export type Settled =
  /** The operation succeeded, which shows that the cluster is available. */
  | { readonly type: "served" }
  /** The node rejected the operation. `elsewhere` names another node that may accept it. */
  | { readonly type: "refused"; readonly elsewhere: NodeId | undefined }
  /** The operation's response violates an invariant. */
  | { readonly type: "broken"; readonly broken: Broken };

/**
 * The protocol-specific part of one run. It creates the clients' requests, checks invariants after every step, and
 * names targets for faults. Its methods are called in the order of events. Only `stepped`, `ask`, `answered` and
 * `missing` are required.
 */
export interface Workload<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /**
   * Called after every step of `node`. Returns the first violation, if there is one. It is called about a million times
   * per second, so it should only check what has changed on this node.
   */
  stepped(node: NodeId, process: P): Broken | undefined;

  started?(node: NodeId, process: P): void;
  /**
   * Called when a node has crashed. The first `kept` of its unsynced records reached the disk, and the remaining `lost`
   * did not.
   */
  stopped?(node: NodeId, kept: number, lost: number): void;
  /** The disk of a stopped node was wiped. */
  wiped?(node: NodeId): void;
  persisted?(node: NodeId, record: V["Record"], position: Position): void;
  /**
   * Called when a node's records up to `position` have become durable, before the process is told. Positions are
   * counted from the node's last start.
   */
  durable?(node: NodeId, position: Position): void;
  /** A checkpoint is complete: these records replace all earlier ones. */
  checkpointed?(node: NodeId, records: readonly V["Record"][]): void;
  sent?(from: NodeId, to: NodeId, message: V["Message"]): void;
  noted?(node: NodeId, note: V["Note"]): void;
  output?(node: NodeId, output: V["Output"]): void;

  /**
   * Writes checkpoints on behalf of processes that do not write their own. It is called after a step if no more input
   * is pending. If a checkpoint is due, it compacts the process's state and returns the checkpoint's records. Without
   * it, memory grows with the length of the run.
   */
  checkpoint?(node: NodeId, process: P): readonly V["Record"][] | undefined;

  /**
   * Creates the request that operation number `op` sends to `node`. The request must depend only on `op` and on
   * `random`, which belongs to this operation, so that it stays the same when other operations are removed from a run.
   * A workload that runs its own clients returns `undefined`, and reports outcomes to {@link RunView.settle}.
   * @param words - The request as text, if the run gives one: `["send", "n2"]` for `12.ask.n1.5.send.n2`.
   * @throws RunError if the words are not a valid request.
   */
  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): V["Request"] | undefined;
  /**
   * Receives an operation's response, after the step that sent it. It is not called if the client has already timed
   * out.
   */
  answered(op: number, response: V["Response"]): Settled;
  /** Called when a client has timed out, so that the outcome of its operation is unknown. */
  abandoned?(op: number): void;

  /** Returns the nodes that lead or coordinate, or believe that they do. Injected faults prefer them as targets. */
  leaders?(): readonly NodeId[];
  /**
   * Returns the nodes that rely on their clocks, for example because they hold a lease, a lock or a session. Injected
   * pauses prefer them as targets.
   */
  leaseHolders?(): readonly NodeId[];
  /**
   * Checks convergence after the faults have ended among the nodes in `core`. The other nodes are down or cut off.
   * Returns a description of what is still missing, or `undefined` if the core has converged.
   */
  missing(core: readonly NodeId[]): string | undefined;
  /**
   * Called at the end of a run in which no violation was found. The workload can run final checks here, and report a
   * violation to {@link RunView.settle}.
   */
  ended?(): void;
  /** The clients' history as JSON lines, in the format of `quorate judge`. */
  history?(): string;
}
