/** A simulated cluster of a protocol's production class, which serves one operation again and again. */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import { NO_FAULTS, type Observer, SeededChoices, Simulation } from "@quorate/lab";

/** How to run a protocol and an operation of it. */
export interface Contender<V extends Vocabulary, P extends Process<V>> {
  /** Returns the constructor of the nodes. */
  open(members: readonly NodeId[]): (node: NodeId) => P;
  /** Two further nodes that make the requests. They are not counted and do not crash. */
  readonly clients?: readonly [NodeId, NodeId];
  /** Runs once, for example to let the nodes join. */
  prepare?(simulation: Simulation<V, P>, members: readonly NodeId[]): void;
  /** The member that leads or coordinates; undefined while there is none. Default: the first one. */
  leader?(simulation: Simulation<V, P>, members: readonly NodeId[]): NodeId | undefined;
  /** A client sends its request to the leader itself, instead of a node of its own. */
  readonly asksLeader?: boolean;
  /** @param number - How many operations have succeeded before. */
  request(number: number, to: NodeId, members: readonly NodeId[]): V["Request"];
  succeeded(response: V["Response"]): boolean;
  /** For an operation that begins with a note instead of a request. */
  begins?(note: V["Note"]): boolean;
  /** Whether an output shows that the operation has reached its node. `first`: the note that it began with. */
  arrives?(this: void, output: V["Output"], first: V["Note"] | undefined): boolean;
  /** The operation ends when it has reached the last node, instead of with its response. */
  readonly isBroadcast?: boolean;
  /** Whether a node still waits for the outcome of an operation. */
  isBlocked?(process: P): boolean;
  /** Length of an encoded message. */
  sizeOf?(message: V["Message"]): number;
}

/** Operations before those that are measured. */
const WARM_UPS = 2;
/** Longer than any operation takes to reach all nodes of a local network. */
export const REST_MS = 200;
const RETRY_MS = 20;
const GIVE_UP_MS = 60_000;

/** A message takes a millisecond. As in production, a node handles all input of one moment before it sends. */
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
  private readonly contender: Contender<V, P>;
  readonly simulation: Simulation<V, P>;
  private succeeded = 0;

  /** Starts the cluster, and runs it until it is at rest after its first operations. */
  constructor(
    contender: Contender<V, P>,
    nodes: number,
    choices: LocalNetwork,
    observer: Observer<V, P> = {},
  ) {
    this.contender = contender;
    this.members = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
    this.simulation = new Simulation<V, P>({
      seed: 1,
      nodes: [...this.members, ...(contender.clients ?? [])],
      create: contender.open(this.members),
      choices,
      observer,
    });
    contender.prepare?.(this.simulation, this.members);
    for (let i = 0; i < WARM_UPS; i++) this.serve();
    this.simulation.runFor(REST_MS);
  }

  /** Among the members that are up. */
  get leader(): NodeId | undefined {
    const { contender, simulation } = this;
    const up = this.members.filter((member) => simulation.isUp(member));
    return contender.leader === undefined ? up[0] : contender.leader(simulation, up);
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

  /** Requests an operation. By default the first client does so, or one at the leader. */
  request({
    members = this.members,
    to = this.contender.clients?.[0] ?? this.leader,
    onSuccess,
  }: {
    readonly members?: readonly NodeId[];
    readonly to?: NodeId;
    readonly onSuccess?: () => void;
  }): void {
    const { contender, simulation } = this;
    if (to === undefined) return;
    simulation.request(to, contender.request(this.succeeded, to, members), (response) => {
      if (!contender.succeeded(response)) return;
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

/** Of an even number of values, the lower one. */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]!;
}
