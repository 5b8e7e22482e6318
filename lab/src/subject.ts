/**
 * The description of a protocol for the lab.
 *
 * The lab itself depends only on the kernel's contract. A {@link Subject} adds everything else: how to create a
 * cluster, the clients' requests, the invariants, the condition for recovery after faults, the targets for a nemesis,
 * and the planted bugs that the lab must find.
 *
 * All members are methods, so that subjects with different vocabularies can be in one list (`readonly Subject[]`).
 */

import type {
  Broken,
  Codec,
  Format,
  Invariant,
  NodeId,
  Position,
  Process,
  Random,
  Vocabulary,
} from "@quorate/kernel";

import type { Substitute } from "./simulator/disk.ts";

/** A protocol to test. Immutable and shared by all runs. */
export interface Subject<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /** The name on the command line and in runs: `raft`. Letters, digits and `-`. */
  readonly name: string;
  /** Must be increased when recorded runs may have other results, because the protocol or the workload has changed. */
  readonly version: number;
  /** One line, without a full stop. */
  readonly summary: string;
  /** Integer parameters of a run; `nodes` should be one of them. */
  readonly parameters: Parameters;
  /** The invariants, as on the protocol's page. Created for each run. */
  invariants(): readonly Invariant<P>[];
  /** States and events that some run should reach. Those that no run has reached are reported. */
  readonly marks: readonly Mark[];
  /** Bugs that can be planted. */
  readonly bugs: readonly Bug[];
  readonly format: Format<V, P>;

  /**
   * The encoding on the wire. Messages of hostile members are encoded with it. Without it, there are no hostile
   * members.
   */
  readonly messages?: Codec<V["Message"]>;

  /**
   * Returns the placeholder that a process recovers instead of a lost record, or `undefined` if the record is
   * required. Without this method, disks lose no records.
   */
  placeholderOf?(record: V["Record"]): Substitute<V["Record"]> | undefined;

  /**
   * Creates a cluster. `settings` has valid values for all parameters. `bug`: the name of a planted bug from {@link
   * bugs}.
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
  /** Values for random seeds, if the user has not set the parameter. */
  readonly swarm?: readonly number[];
}

export type Settings = { readonly [parameter: string]: number };

/** Something that some run should reach, for example: a leader steps down with uncommitted entries. */
export interface Mark {
  readonly name: string;
  readonly text: string;
}

/** A bug that can be planted in the production class. */
export interface Bug {
  /** Short and stable; the id of the corresponding scenario if there is one: `campaigns-before-durable`. */
  readonly name: string;
  /** The sentence that it violates, with its source. */
  readonly sentence: string;
  /**
   * The invariants, one of which must be reported as violated. Besides numbered ones: `stops` (a process threw
   * another error), `livelock`, `liveness`.
   */
  readonly breaks: readonly string[];
  /** Parameters that are necessary for the bug to have an effect. */
  readonly settings?: Settings;
  /** Scenarios in which to search for it, the most promising first. */
  readonly scenarios: readonly string[];
}

/** The faults that the protocol tolerates. The lab injects no others, since they would not prove a bug. */
export interface Tolerance {
  /** Number of nodes that may fail permanently while the others still serve. */
  readonly lost: number;
  /** Maximum difference between clock rates, in parts per thousand. */
  readonly driftPermille: number;
  /** Whether clocks may jump forward. */
  readonly clockSteps: boolean;
  /** Whether a node may return with its name and an empty disk. */
  readonly wipe: boolean;
}

/** The cluster of one run, before its start. */
export interface Cluster<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  readonly nodes: readonly NodeId[];
  readonly tolerates: Tolerance;
  /** Number of software releases that {@link create} supports; 1 without upgrades. */
  readonly releases: number;
  /** Maximum time for a core to converge and serve after the faults, in milliseconds. */
  readonly recoveryMs: number;
  /** Nodes accept messages of a node on an older copy of its disk: the driver's rule is disabled (kernel K21). */
  readonly acceptsOldCopies?: boolean;
  /** Creates the process for a start of a node. `release` counts from 0. */
  create(node: NodeId, release: number): P;
  /** Creates the workload of the run. Called once, before the nodes start. */
  workload(simulation: RunView<V, P>): Workload<V, P>;
}

/** The functions of a run that a workload can use. */
export interface RunView<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /** Milliseconds since the start of the run, independent of the nodes' clocks. */
  readonly now: number;
  /** The process on a node, or `undefined` while it is down. */
  process(node: NodeId): P | undefined;
  /** Whether the disk of a node was replaced by an older copy. */
  isRestored(node: NodeId): boolean;
  /** Sends a request to a node on behalf of the layer above its process. It does not count as a client's operation. */
  request(node: NodeId, request: V["Request"]): void;
  /** Calls `task` after `ms`, between the steps of nodes, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
  /** Reports the outcome of an operation that the workload has sent itself. */
  settle(settled: Settled): void;
  /** Whether {@link Workload.history} will be called. Recording takes time and memory. */
  readonly wantsHistory: boolean;
  /** Counts a {@link Mark}. */
  mark(name: string): void;
}

/** The outcome of an operation. */
export type Settled =
  /** It succeeded, so the cluster serves. */
  | { readonly type: "served" }
  /** It was rejected; another node may accept it. */
  | { readonly type: "refused"; readonly elsewhere: NodeId | undefined }
  /** Its response violates an invariant. */
  | { readonly type: "broken"; readonly broken: Broken };

/**
 * Observes one run: creates the clients' requests, checks invariants after every step, and names targets for faults.
 * Its methods are called in the order of events. All except `stepped` and those for clients are optional.
 */
export interface Workload<V extends Vocabulary = Vocabulary, P extends Process<V> = Process<V>> {
  /**
   * Called after every step of `node`. Returns the first violation, if there is one. Called a million times per
   * second, so it should only check changes of this node.
   */
  stepped(node: NodeId, process: P): Broken | undefined;

  started?(node: NodeId, process: P): void;
  /** A node crashed. The first `kept` of the unsynced records are on the disk; `lost` are not. */
  stopped?(node: NodeId, kept: number, lost: number): void;
  /** The disk of a stopped node was wiped. */
  wiped?(node: NodeId): void;
  persisted?(node: NodeId, record: V["Record"], position: Position): void;
  /** Records up to `position` since the node's last start are durable. Called before the process is informed. */
  durable?(node: NodeId, position: Position): void;
  /** A checkpoint is complete: these records replace all earlier ones. */
  checkpointed?(node: NodeId, records: readonly V["Record"][]): void;
  sent?(from: NodeId, to: NodeId, message: V["Message"]): void;
  noted?(node: NodeId, note: V["Note"]): void;
  output?(node: NodeId, output: V["Output"]): void;

  /**
   * For processes that write no checkpoints themselves: called after a step without further pending input. Compacts
   * the state of the process and returns the records of a checkpoint, if one is due. Without it, memory grows with
   * the length of the run.
   */
  checkpoint?(node: NodeId, process: P): readonly V["Record"][] | undefined;

  /**
   * Creates the request of operation `op` for `node`. Must depend only on the number and on `random`, which belongs to
   * this operation, so that the request stays the same when other operations are removed from a run. A workload with
   * clients of its own returns `undefined`, and reports to {@link RunView.settle}.
   *
   * @param words - The request as the run spells it out, if it does: `["send", "n2"]` of `12.ask.n1.5.send.n2`.
   * @throws RunError if the words are no request.
   */
  ask(
    op: number,
    random: Random,
    node: NodeId,
    words?: readonly string[],
  ): V["Request"] | undefined;
  /** Called with the response after the step that sent it, unless the client has given up. */
  answered(op: number, response: V["Response"]): Settled;
  /** The client has given up, so the outcome is unknown. */
  abandoned?(op: number): void;

  /** Nodes that lead or coordinate, or assume that they do. */
  leaders?(): readonly NodeId[];
  /** Nodes that depend on clocks, for example by a lease, a lock or a session. */
  leaseHolders?(): readonly NodeId[];
  /**
   * Called after the faults within `core` have ended; the other nodes are excluded. Returns a description of what is
   * missing for convergence, or `undefined`.
   */
  missing(core: readonly NodeId[]): string | undefined;
  /** Called at the end of a run without a violation. May report one to {@link RunView.settle}. */
  ended?(): void;
  /** The clients' history as JSON lines, in the format of `quorate judge`. */
  history?(): string;
}
