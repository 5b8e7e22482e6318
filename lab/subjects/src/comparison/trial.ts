/**
 * Runs a protocol's production class in a simulated cluster that serves one kind of operation repeatedly, so that the
 * operation can be measured.
 */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import { NO_FAULTS, type Observer, SeededChoices, Simulation } from "@quorate/lab";

/** Tells the comparison how to run a protocol and one of its operations. */
export interface ProtocolAdapter<V extends Vocabulary, P extends Process<V>> {
  /** Returns a function that creates the process of each node in a cluster of `members`. */
  open(members: readonly NodeId[]): (node: NodeId) => P;
  /** Two extra nodes that make the requests. They do not count as members and never crash. */
  readonly clients?: readonly [NodeId, NodeId];
  /** Runs once before the first operation, for example to let the nodes join. */
  prepare?(simulation: Simulation<V, P>, members: readonly NodeId[]): void;
  /** Returns the member that leads or coordinates, or `undefined` while there is none. Default: the first member. */
  leader?(simulation: Simulation<V, P>, members: readonly NodeId[]): NodeId | undefined;
  /** Whether a client sends its request straight to the leader, instead of to a node near itself. */
  readonly asksLeader?: boolean;
  /**
   * Creates the request of the next operation.
   * @param number - How many operations have succeeded before.
   */
  request(number: number, to: NodeId, members: readonly NodeId[]): V["Request"];
  succeeded(response: V["Response"]): boolean;
  /**
   * Returns whether a diagnostic event (note) marks the beginning of the operation. Define this if the operation does
   * not begin with a request.
   */
  begins?(note: V["Note"]): boolean;
  /**
   * Returns whether a node's output shows that the operation has reached that node. `first` is the diagnostic event
   * (note) with which the operation began.
   */
  arrives?(this: void, output: V["Output"], first: V["Note"] | undefined): boolean;
  /** Whether the operation ends when it has reached the last node, instead of with its response. */
  readonly isBroadcast?: boolean;
  /**
   * Whether an operation's last step is a write to the leader's disk, as when a coordinator records its decision after
   * the last vote. The measurement of downtime needs to know, because it crashes the leader just before the last
   * message arrives.
   */
  readonly endsWithWrite?: boolean;
  /** Whether a node still waits for the outcome of an operation. */
  isBlocked?(process: P): boolean;
  /** Length of an encoded message. */
  sizeOf?(message: V["Message"]): number;
}

/** Number of operations that run before the measured ones. */
const WARM_UPS = 2;
/**
 * How long to wait for the cluster to become idle. It is longer than any operation takes to reach all nodes of a local
 * network.
 */
export const REST_MS = 200;
const RETRY_MS = 20;
const GIVE_UP_MS = 60_000;

/**
 * A network in which every message takes a millisecond. If several inputs reach a node at once, it handles them all as
 * one batch before it sends anything, as in production.
 */
export class LocalNetwork extends SeededChoices {
  constructor(seed: number, writeMs: number = 1) {
    super(seed, { ...NO_FAULTS, syncMs: [writeMs, writeMs] });
  }

  override busy(): boolean {
    return true;
  }
}

export class Trial<V extends Vocabulary, P extends Process<V>> {
  readonly members: readonly NodeId[];
  private readonly adapter: ProtocolAdapter<V, P>;
  readonly simulation: Simulation<V, P>;
  private succeeded = 0;

  /** Starts the cluster, runs a few warm-up operations, and waits until the cluster is idle. */
  constructor(adapter: ProtocolAdapter<V, P>, nodes: number, choices: LocalNetwork, observer: Observer<V, P> = {}) {
    this.adapter = adapter;
    this.members = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
    this.simulation = new Simulation<V, P>({
      seed: 1,
      nodes: [...this.members, ...(adapter.clients ?? [])],
      create: adapter.open(this.members),
      choices,
      observer,
    });
    adapter.prepare?.(this.simulation, this.members);
    for (let i = 0; i < WARM_UPS; i++) this.serve();
    this.simulation.runFor(REST_MS);
  }

  /** The leader among the members that are running, if there is one. */
  get leader(): NodeId | undefined {
    const { adapter, simulation } = this;
    const up = this.members.filter((member) => simulation.isUp(member));
    return adapter.leader === undefined ? up[0] : adapter.leader(simulation, up);
  }

  /** Requests operations among `members` until one succeeds. Returns false if none does. */
  serve(members: readonly NodeId[] = this.members): boolean {
    const before = this.succeeded;
    const giveUp = this.simulation.now + GIVE_UP_MS;
    while (this.succeeded === before) {
      if (this.simulation.now > giveUp) return false;
      this.request({ members });
      this.simulation.runFor(RETRY_MS);
    }
    return true;
  }

  /**
   * Requests one operation. By default the request goes to the first client node, or to the leader if there are no
   * client nodes.
   */
  request({
    members = this.members,
    to = this.adapter.clients?.[0] ?? this.leader,
    onSuccess,
  }: {
    readonly members?: readonly NodeId[];
    readonly to?: NodeId;
    readonly onSuccess?: () => void;
  }): void {
    const { adapter, simulation } = this;
    if (to === undefined) return;
    simulation.request(to, adapter.request(this.succeeded, to, members), (response) => {
      if (!adapter.succeeded(response)) return;
      this.succeeded++;
      onSuccess?.();
    });
  }

  /** Runs until a condition holds. Returns false if it does not within `limitMs`. */
  runUntil(holds: () => boolean, limitMs: number = GIVE_UP_MS): boolean {
    const giveUp = this.simulation.now + limitMs;
    while (!holds()) {
      if (this.simulation.now > giveUp) return false;
      this.simulation.runFor(RETRY_MS);
    }
    return true;
  }
}

/** Returns the median. For an even number of values, it is the lower of the two middle ones. */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]!;
}
